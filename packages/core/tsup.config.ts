import { defineConfig } from "tsup";
import { base, withVersion } from "../../tsup.base.ts";

export default defineConfig({
  ...base,
  ...withVersion,
  entry: {
    index: "src/index.ts",
    "client/index": "src/client/index.ts",
    internal: "src/internal.ts",
  },
});
