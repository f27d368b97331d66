import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { beforeAll, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { run } from "../../shared/run.js";

const library = "packages/raft/src";
const tests = "packages/raft/test";
const inTest = (code: string) => `import { it } from "vitest"; ${code}`;
const longFunction = `function long() {\n${"void 0;\n".repeat(69)}}`;

/** The rule that must report a file ("" if the file is valid), its text and its folder. */
const cases: [rule: string, text: string, folder?: string][] = [
  ["no-restricted-globals", "Date.now();"],
  ["no-restricted-globals", "setTimeout(() => {}, 1);"],
  ["no-restricted-globals", "globalThis.setImmediate(() => {});"],
  ["no-restricted-globals", "crypto.randomUUID();"],
  ["no-restricted-globals", "process.env.HOME;"],
  ["no-restricted-properties", "Math.random();"],
  ["no-restricted-properties", "const { timeout } = AbortSignal;"],
  ["no-restricted-imports", 'import { readFile } from "node:fs/promises";'],
  ["no-restricted-imports", 'await import("node:net");'],
  ["no-restricted-imports", 'export { randomInt } from "node:crypto";'],
  ["no-restricted-imports", 'import all from "node:crypto";'],
  ["no-restricted-imports", 'import { deflate } from "node:zlib";'],
  ["", 'import type { Socket } from "node:net"; let at: Date;'],
  ["", 'import { createHash } from "node:crypto"; import { crc32 } from "node:zlib";'],
  ["", "Date.now();", `${library}/adapters`],
  ["", "Date.now();", "packages/system/src"],
  ["id-match", "const MAX_BYTES = 1;"],
  ["max-lines", "void 0;\n".repeat(500)],
  ["max-lines-per-function", longFunction],
  ["", longFunction, tests],
  ["no-warning-comments", `// FIX${"ME"}`],
  ["ban-ts-comment", `// @ts-${"expect-error"} a reason\nvoid 0;`],
  ["no-disabled-tests", inTest('it.skip("a", () => {});'), tests],
  ["no-focused-tests", inTest('it.only("a", () => {});'), tests],
  ["warn-todo", inTest('it.todo("a");'), tests],
  ["no-floating-promises", "Promise.resolve(1).then((x) => x + 1);"],
  ["no-misused-promises", "[1].forEach(async () => {});"],
  ["await-thenable", "await 1;"],
  ["switch-exhaustiveness-check", "declare const k: 1 | 2; switch (k) { case 1: }"],
];
const files = cases.map(([rule, text, folder = library], index) => ({
  rule,
  text,
  path: `${folder}/${index}.ts`,
}));

let diagnostics: { filename: string; code: string }[] = [];

beforeAll(async () => {
  const cwd = mkdtempSync(join(tmpdir(), "octopii-oxlint-"));
  const compilerOptions = { strict: true, module: "ESNext", target: "ES2022", types: [] };
  writeFileSync(join(cwd, "tsconfig.json"), JSON.stringify({ compilerOptions }));
  cpSync(join(repositoryRoot, ".oxlintrc.json"), join(cwd, ".oxlintrc.json"));
  for (const { path, text } of files) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true });
    writeFileSync(join(cwd, path), `${text}\nexport {};\n`);
  }
  const args = ["--type-aware", "--format=json"];
  const result = await run("oxlint", args, { output: "capture", timeoutMs: 60_000, cwd });
  ({ diagnostics } = JSON.parse(result.stdout));
  return () => rmSync(cwd, { recursive: true });
}, 90_000);

it.each(files)("reports $rule for $path", ({ rule, path }) => {
  const found = diagnostics.filter(({ filename }) => filename === path);
  expect(found.map(({ code }) => code.replace(/.*\(|\)/g, "")).join()).toBe(rule);
});
