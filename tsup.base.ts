import { readdirSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { Options } from "tsup";

/**
 * Replaces each function of the dashboard's pages.ts with one that returns its result. The source
 * map lists the browser's sources, so that tests notice a build that is older than they are.
 */
const embedPages: NonNullable<Options["esbuildPlugins"]>[number] = {
  name: "embed-pages",
  setup(build) {
    build.onLoad({ filter: /dashboard[\\/]src[\\/]io[\\/]pages\.ts$/ }, async ({ path }) => {
      const pages: Record<string, () => unknown> = await import(pathToFileURL(path).href);
      const browser = resolve(path, "../../../browser");
      const files = readdirSync(browser, { recursive: true, encoding: "utf8" })
        .filter((file) => /\.(tsx?|css|html)$/.test(file))
        .map((file) => resolve(browser, file));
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

/**
 * Build options shared by all packages. Declarations come from `tsc -b`, because tsup does not
 * support project references.
 */
export const base: Options = {
  format: ["esm"],
  target: "node26",
  platform: "node",
  sourcemap: true,
  clean: false,
  dts: false,
  splitting: true,
  silent: true,
  removeNodeProtocol: false,
  esbuildPlugins: [embedPages],
  // These packages are private, so each published package bundles the sources that it uses.
  noExternal: [
    "@octopii/common",
    "@octopii/dashboard",
    "@octopii/machine-common",
    "@octopii/system",
    "@octopii/transport-common",
    "@octopii/typed-state",
  ],
};

/** For a package that reports its version. `pnpm build` sets the variable. */
export const withVersion: Options = {
  define: { packageVersion: JSON.stringify(process.env.OCTOPII_BUILD_VERSION) ?? "undefined" },
};
