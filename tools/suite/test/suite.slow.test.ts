import { spawnSync } from "node:child_process";
import { cpSync, writeFileSync } from "node:fs";
import { join, relative } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { beforeEach, describe, expect, it } from "vitest";
import { listFiles, readText } from "../../shared/files.ts";
import { repositoryRoot } from "../../shared/root.ts";
import { run } from "../../shared/run.ts";
import { readJson } from "../../shared/workspace.ts";
import { createVitestCommand, tiers } from "../parts.ts";
import { type Counts, runPart } from "../run-part.ts";

let directory = "";

beforeEach(() => {
  directory = createTestDirectory();
});

describe("runPart", () => {
  const exitWith = (code: number) => [process.execPath, "-e", `process.exit(${code})`];

  /** Runs a part that writes `counts`, unless they are null, and exits with `code`. */
  function runFake(counts: object | null, code: number): Promise<Counts> {
    const file = join(directory, "counts.json");
    if (counts !== null) writeFileSync(file, JSON.stringify(counts));
    return runPart({ name: "part", command: exitWith(code), countsFile: file });
  }

  it.each([
    [{ passed: 3, failed: 0 }, 0, 3, 0],
    [{ passed: 3, failed: 2 }, 1, 3, 2],
    [{ passed: 3, failed: 2 }, 0, 3, 2],
    [{ passed: 3, failed: 0 }, 1, 3, 1],
    [{ passed: 0, failed: 0 }, 0, 0, 1],
    [null, 0, 0, 1],
  ])(
    "counts %j with exit code %i as %i passed, %i failed",
    async (counts, code, passed, failed) => {
      expect(await runFake(counts, code)).toMatchObject({ passed, failed });
    },
  );

  it("treats a part without counts as a single test", async () => {
    expect(await runPart({ name: "a", command: exitWith(0) })).toMatchObject({
      passed: 1,
      failed: 0,
    });
    expect(await runPart({ name: "b", command: exitWith(1) })).toMatchObject({
      passed: 0,
      failed: 1,
    });
  });
});

it("counts load errors, unhandled rejections and unexplained skips as failures", async () => {
  const sources = [
    `it("a", () => {}); it("b", () => expect(1).toBe(2));`,
    `throw new Error("no such thing");`,
    `it("c", () => void Promise.reject(new Error("stray")));`,
    `it("d", ({ skip }) => skip("It needs root.")); it.skipIf(true)("e", () => {});`,
  ];
  for (const [index, source] of sources.entries())
    writeFileSync(join(directory, `${index}.test.mjs`), source);
  const file = join(directory, "counts.json");
  const [command = "", ...args] = createVitestCommand(file, "--globals");
  await run(command, args, { timeoutMs: 25_000, cwd: directory });
  const { passed, failures, skipReasons } = readJson<Counts>(file);
  expect(passed).toBe(2);
  expect(skipReasons).toEqual({ "It needs root.": 1 });
  expect(failures.toSorted()).toEqual([
    expect.stringMatching(/^0\.test\.mjs: b: expected 1 to be 2/),
    "1.test.mjs: no such thing",
    "3.test.mjs: e: skipped without a reason. Call skip(reason).",
    "outside of any test: stray",
  ]);
});

it("leaves fast tests in every package that has tests", () => {
  const tests = listFiles(repositoryRoot, "packages", (path) => path.endsWith(".test.ts"));
  const fast = tests.filter((path) => !/\.(medium|slow|root|long)\./.test(path));
  const listFolders = (paths: string[]) => new Set(paths.map((path) => path.split("/test/")[0]));
  expect(listFolders(fast)).toEqual(listFolders(tests));
});

it("runs every test file in exactly one of the projects that the tiers select", async () => {
  const parts = Object.values(tiers).flatMap((listParts) => listParts(directory));
  const projects = parts.flatMap(({ command }) =>
    command[0] === "vitest" ? command.filter((arg) => arg.startsWith("--project")) : [],
  );
  const file = join(directory, "files.json");
  const args = ["list", ...new Set(projects), "--filesOnly", `--json=${file}`];
  await run("vitest", args, { timeoutMs: 25_000 });
  const listed = readJson<{ file: string }[]>(file).map((one) =>
    relative(repositoryRoot, one.file),
  );
  // Vitest omits the tests of transport-quic on a machine without the binary.
  const isTest = (path: string) =>
    path.endsWith(".test.ts") && !/^(examples\/nextjs|packages\/transport-quic)\//.test(path);
  expect(listed.filter(isTest).toSorted()).toEqual(listFiles(repositoryRoot, ".", isTest));
});

it("runs every part of the full tier once in .ci/run", () => {
  const script = readText(".ci/run");
  const named = script
    .match(/(?<=pnpm test:full )[a-z -]*[a-z]/g)
    ?.join(" ")
    .split(" ");
  const parts = tiers.full?.(directory).map(({ name }) => name);
  expect(named?.toSorted()).toEqual(parts?.toSorted());
});

it.for([
  ["echo 5 passed, 0 failed", "echo 7 passed, 0 failed", "13 passed, 0 failed", 0],
  [
    "echo 5 passed, 2 failed; echo noise; exit 1",
    "echo 7 passed, 0 failed",
    "13 passed, 2 failed",
    1,
  ],
  ["echo 5 passed, 0 failed", "echo 7 passed, 0 failed; exit 1", "13 passed, 1 failed", 1],
  ["echo 5 passed, 0 failed", "true", "6 passed, 1 failed", 1],
  [
    "echo FAILED slow >&2; echo 5 passed, 1 failed; exit 1",
    "echo 7 passed, 0 failed",
    "FAILED slow\n5 passed, 1 failed\n13 passed, 1 failed",
    1,
  ],
] as const)(".ci/run sums up the tiers `%s` and `%s`", ([fast, full, end, code], { skip }) => {
  skip(process.platform === "win32", "It needs bash.");
  const writeScript = (name: string, text: string) =>
    writeFileSync(join(directory, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  cpSync(join(repositoryRoot, ".ci"), join(directory, ".ci"), { recursive: true });
  writeScript(".ci/install-tools", "exit 1");
  writeScript(".ci/run-unprivileged", "echo 1 passed, 0 failed");
  writeScript("npx", `case $4 in "") ${fast};; root) ${full};; *) echo 0 passed, 0 failed;; esac`);
  const env = { PATH: `${directory}:${process.env.PATH}` };
  const { stdout, status } = spawnSync(join(directory, ".ci/run"), { encoding: "utf8", env });
  const lines = end.split("\n");
  expect([stdout.trimEnd().split("\n").slice(-lines.length), status]).toEqual([lines, code]);
});
