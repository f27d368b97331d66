import { readFileSync } from "node:fs";
import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

const { version } = JSON.parse(readFileSync(new URL("package.json", import.meta.url), "utf8"));

export default defineConfig({
  ...base,
  define: { packageVersion: JSON.stringify(version) },
  entry: {
    index: "src/index.ts",
    "client/index": "src/client/index.ts",
    internal: "src/internal.ts",
  },
});
