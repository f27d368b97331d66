import { defineConfig } from "tsup";
import { base } from "../../../tsup.base.ts";

export default defineConfig({
  ...base,
  entry: [
    "src/index.ts",
    "src/express-rate-limit/index.ts",
    "src/express-session/index.ts",
    "src/keyv/index.ts",
    "src/socket-io/index.ts",
  ],
});
