import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

export default defineConfig({
  ...base,
  entry: ["src/index.ts", "src/core/index.ts", "src/internal/index.ts", "src/conformance/index.ts"],
});
