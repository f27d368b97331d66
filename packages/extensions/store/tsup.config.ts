import { defineConfig } from "tsup";
import { base } from "../../../tsup.base.ts";

export default defineConfig({
  ...base,
  entry: {
    index: "src/index.ts",
    admin: "src/admin.ts",
    "opentelemetry/index": "src/opentelemetry/index.ts",
    testing: "src/testing.ts",
  },
});
