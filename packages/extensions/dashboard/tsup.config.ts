import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import type { Plugin } from "esbuild";
import { defineConfig } from "tsup";
import { internal } from "../../../tsup.base.ts";
import * as pages from "./src/io/pages.ts";

/**
 * Replaces each function of pages.ts with one that returns its result. The source map lists the
 * browser's sources, so that tests notice a build that is older than they are.
 */
const embedPages: Plugin = {
  name: "embed-pages",
  setup(build) {
    build.onLoad({ filter: /io[\\/]pages\.ts$/ }, ({ path }) => {
      const files = readdirSync("browser", { recursive: true, encoding: "utf8" })
        .filter((file) => /\.(tsx?|css|html)$/.test(file))
        .map((file) => resolve("browser", file));
      const sources = [path, ...files.sort()];
      const sourcesContent = sources.map((source) => readFileSync(source, "utf8"));
      const map = { version: 3, sources, sourcesContent, names: [], mappings: "AAAA" };
      const encoded = Buffer.from(JSON.stringify(map)).toString("base64");
      const lines = Object.entries(pages).map(
        ([name, getPage]) => `export function ${name}() { return ${JSON.stringify(getPage())}; }`,
      );
      lines.push(`//# sourceMappingURL=data:application/json;base64,${encoded}`);
      return { contents: lines.join("\n") };
    });
  },
};

export default defineConfig({ ...internal, esbuildPlugins: [embedPages] });
