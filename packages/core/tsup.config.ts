import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

export default defineConfig({
  ...base,
  entry: {
    index: "src/index.ts",
    "client/index": "src/client/index.ts",
    "runtime/index": "src/runtime/index.ts",
    // Beside the shared chunks, one of which looks for it there.
    "piscina-worker": "src/adapters/piscina-worker.js",
  },
});
