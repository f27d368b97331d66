import { readFileSync } from "node:fs";
import { defineConfig } from "tsup";
import { base } from "../../../tsup.base.ts";

// These packages are ES modules. As dependencies, each would need an entry in the
// `transformIgnorePatterns` of every project that uses Jest, so they are bundled, with
// their licences.
const bundled = ["content-disposition", "range-parser"];
const notices = bundled.map((name) => {
  const license = readFileSync(`node_modules/${name}/LICENSE`, "utf8").trim();
  return `/*!\nThis file contains parts of ${name}, https://github.com/jshttp/${name}\n\n${license}\n*/`;
});

export default defineConfig({
  ...base,
  entry: { index: "src/index.ts" },
  noExternal: [...(base.noExternal ?? []), ...bundled],
  banner: { js: notices.join("\n") },
});
