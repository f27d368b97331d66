/**
 * Bundles the program of the file thread into `file-thread-source.ts`, which git ignores. The
 * build, the type check, Vitest and the simulator each load this script first.
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { buildSync } from "esbuild";

const { outputFiles } = buildSync({
  absWorkingDir: import.meta.dirname,
  entryPoints: ["src/file-system/file-thread-main.ts"],
  // The copy of the repository that runs under Wine has no links between the packages.
  alias: { "@octopii/common": "../common/src/index.ts" },
  external: ["@octopii/interfaces"],
  bundle: true,
  platform: "node",
  format: "esm",
  target: "node26",
  write: false,
});
// An evaluated worker is a script, so it cannot have import statements.
const script = outputFiles[0].text
  .replace(/^import (\{[^}]*\}) from ("node:.*");/gm, (_, names, module) => {
    const pattern = names.replaceAll(" as ", ": ").replace(/\s+/g, " ");
    return `const ${pattern} = process.getBuiltinModule(${module});`;
  })
  .replace(/^import .*;\n/gm, "")
  .replace(/^ *(\/\/.*|\/\*\*[\s\S]*?\*\/)?\n/gm, "");
const source = `/**
 * Generated from file-thread-main.ts by generate-thread-source.mjs. It is a string, so that an
 * application's bundler can neither omit nor rewrite it.
 */
export const fileThreadSource = \`"use strict";
${script.replace(/[\\`]|\$\{/g, "\\$&")}\`;
`;
const path = join(import.meta.dirname, "src/file-system/file-thread-source.ts");
// A write would invalidate the compiler's cache, and could race with a build that reads the file.
if (!existsSync(path) || readFileSync(path, "utf8") !== source) writeFileSync(path, source);
