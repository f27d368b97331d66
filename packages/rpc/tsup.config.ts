import { readFileSync } from "node:fs";
import { defineConfig } from "tsup";
import { base } from "../../tsup.base.ts";

const license = readFileSync("node_modules/cbor-x/LICENSE", "utf8").trim();

export default defineConfig({
  ...base,
  entry: ["src/index.ts", "src/channel/index.ts", "src/opentelemetry/index.ts"],
  // Bundle cbor-x and its licence. As a dependency it would add an install script, which pnpm
  // blocks.
  noExternal: [...(base.noExternal ?? []), /^cbor-x/],
  banner: {
    js: `/*!\nThis file contains parts of cbor-x, https://github.com/kriszyp/cbor-x\n\n${license}\n*/`,
  },
});
