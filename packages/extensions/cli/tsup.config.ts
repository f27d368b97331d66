import { defineConfig } from "tsup";
import { base, withVersion } from "../../../tsup.base.ts";

export default defineConfig({
  ...base,
  ...withVersion,
  entry: ["src/index.ts", "src/main.ts", "src/schema/check-process.ts"],
});
