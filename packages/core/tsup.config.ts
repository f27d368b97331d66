import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

export default defineConfig({
  ...base,
  entry: {
    index: "src/index.ts",
    "client/index": "src/client/index.ts",
    embedding: "src/embedding.ts",
  },
});
