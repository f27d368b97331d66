import { spawnSync } from "node:child_process";
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeAll, expect, it } from "vitest";
import { repositoryRoot } from "../../../../../tools/shared/root.ts";
import { checkBuild, program } from "../support/program.ts";

beforeAll(checkBuild);

/** Runs an application that fails at once with the exported `word` of `source`. */
function runDev(source: string, specifier: string, { hasTsx }: { hasTsx: boolean }): string {
  const importWord = `import { word } from "${specifier}";`;
  const cwd = createTestDirectory({
    "package.json": '{ "type": "module" }',
    "word.ts": source,
    "app.ts": `${importWord} throw new Error("app: " + word);`,
    "intercept.ts": `${importWord} console.log("intercept: " + word); export const intercept = () => false;`,
  });
  mkdirSync(join(cwd, "node_modules"));
  if (hasTsx)
    symlinkSync(join(repositoryRoot, "tools/node_modules/tsx"), join(cwd, "node_modules/tsx"));
  const args = "dev --app=app.ts --intercept=intercept.ts --nodes=1 --port=auto --http=0";
  // pnpm sets NODE_PATH, through which every project would find this repository's tsx.
  const env = { ...process.env, NODE_PATH: undefined };
  const options = { cwd, env, encoding: "utf8", timeout: 100_000 } as const;
  const { stdout, stderr } = spawnSync(process.execPath, [program, ...args.split(" ")], options);
  return stdout + stderr;
}

const withEnum = 'enum Word { tea = "tea" } export const word = Word.tea;';
const bothRan = /intercept: tea.*Error: app: tea/s;

it("runs an application with plain node", () => {
  const source = 'export const word: string = "tea";';
  expect(runDev(source, "./word.ts", { hasTsx: false })).toMatch(bothRan);
  expect(runDev(withEnum, "./word.ts", { hasTsx: false })).toContain("enum is not supported");
});

it("runs an application with the project's own tsx", () => {
  expect(runDev(withEnum, "./word.js", { hasTsx: true })).toMatch(bothRan);
});
