import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

export default defineConfig({
  ...base,
  entry: {
    index: "src/index.ts",
    "client/index": "src/client/index.ts",
    "embedding/index": "src/embedding/index.ts",
    "runtime/index": "src/runtime/index.ts",
    // Emitted next to the shared chunks, where piscina-pool.ts expects to find it.
    "piscina-worker": "src/runtime/piscina-worker.js",
  },
});
