import { spawnSync } from "node:child_process";
import {
  chmodSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.js";
import { type RunResult, run } from "../../shared/run.js";
import { parseTally } from "../../shared/tally.js";
import { getConformanceDirectory, listParts, type Part, vitestCommand } from "../parts.js";
import { evaluatePart } from "../run-part.js";

let directory = "";

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "octopii-suite-"));
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

describe("parseTally", () => {
  it("identifies failures by test name or simulation seed", () => {
    const failures = [
      "a test",
      { name: "a case", message: "no" },
      { seed: 7, oracle: "handles", message: "handles: too many" },
      { other: 1 },
    ];
    const tally = parseTally(JSON.stringify({ passed: 1, failed: 4, failures }));
    expect(tally?.failures).toEqual([
      "a test",
      "a case",
      "seed 7: handles: too many",
      '{"other":1}',
    ]);
  });
});

describe("evaluatePart", () => {
  const part = (counts: boolean): Part => ({
    name: "part",
    command: () => ["", []],
    counts,
    timeoutMs: 1,
  });
  const ended = (
    code: number | null,
    signal: string | null = null,
    timedOut = false,
  ): RunResult => ({
    code,
    signal,
    stdout: "",
    timedOut,
    output: "",
    elapsedMs: 1,
  });
  const counting = part(true);

  it("uses the counts that the part wrote", () => {
    expect(evaluatePart(counting, ended(0), `{"passed":3,"failed":0}`)).toMatchObject({
      passed: 3,
      failed: 0,
      problem: null,
    });
    expect(evaluatePart(counting, ended(1), `{"passed":3,"failed":2}`)).toMatchObject({
      passed: 3,
      failed: 2,
      problem: null,
    });
  });

  it("reports counted failures even if the exit code is 0", () => {
    expect(evaluatePart(counting, ended(0), `{"passed":3,"failed":2}`).failed).toBe(2);
  });

  it("counts a crash as a failure", () => {
    expect(evaluatePart(counting, ended(1), null)).toMatchObject({
      passed: 0,
      failed: 1,
      problem: "exit code 1",
    });
    expect(evaluatePart(counting, ended(1), `{"passed":3,"failed":0}`)).toMatchObject({
      passed: 3,
      failed: 1,
      problem: "exit code 1",
    });
    expect(evaluatePart(counting, ended(null, "SIGSEGV"), `{"passed":3,"failed":0}`).failed).toBe(
      1,
    );
    expect(evaluatePart(counting, ended(null, "SIGTERM", true), null).problem).toBe("timed out");
  });

  it("counts missing or empty counts as a failure", () => {
    expect(evaluatePart(counting, ended(0), null)).toMatchObject({
      passed: 0,
      failed: 1,
      problem: "wrote no counts",
    });
    expect(evaluatePart(counting, ended(0), "garbage").failed).toBe(1);
    expect(evaluatePart(counting, ended(0), `{"passed":0,"failed":0}`)).toMatchObject({
      passed: 0,
      failed: 1,
      problem: "ran no tests",
    });
  });

  it("treats a part without counts as a single test", () => {
    expect(evaluatePart(part(false), ended(0), null)).toMatchObject({
      passed: 1,
      failed: 0,
      problem: null,
    });
    expect(evaluatePart(part(false), ended(2), null)).toMatchObject({
      passed: 0,
      failed: 1,
      problem: "exit code 2",
    });
  });
});

describe("TallyReporter", () => {
  const runVitest = async (...sources: string[]) => {
    for (const [index, source] of sources.entries())
      writeFileSync(
        join(directory, `${index}.test.mjs`),
        `import { expect, it } from "vitest";\n${source}`,
      );
    writeFileSync(
      join(directory, "vitest.config.mjs"),
      `export default { test: { include: ["*.test.mjs"], pool: "threads" } };`,
    );
    symlinkSync(join(repositoryRoot, "node_modules"), join(directory, "node_modules"));
    const file = join(directory, "counts.json");
    const [command, args] = vitestCommand(file);
    await run(command, args, { output: "capture", timeoutMs: 20_000, cwd: directory });
    return parseTally(readFileSync(file, "utf8"));
  };

  it("counts tests and names the failures", async () => {
    const sources = [
      `it("a", () => {}); it("b", () => {});`,
      `it("c", () => {}); it("d", () => expect(1).toBe(2));`,
    ];
    expect(await runVitest(...sources)).toEqual({
      passed: 3,
      failed: 1,
      failures: [expect.stringMatching(/^1\.test\.mjs: d: expected 1 to be 2/)],
    });
  });

  it("counts load errors and unhandled rejections as failures", async () => {
    const sources = [
      `it("a", () => {});`,
      `throw new Error("no such thing");`,
      `it("b", () => void Promise.reject(new Error("stray")));`,
    ];
    expect(await runVitest(...sources)).toEqual({
      passed: 2,
      failed: 2,
      failures: ["1.test.mjs: no such thing", "outside of any test: stray"],
    });
  });
});

describe("listParts", () => {
  const listSkipped = () => listParts(directory, 0).filter((part) => part.skipReason !== undefined);

  it("skips the conformance parts without their data, and says how to get it", () => {
    expect(listSkipped().map(({ name }) => name)).toEqual([
      "conformance etcd-raft",
      "conformance porcupine",
    ]);
    for (const { skipReason } of listSkipped())
      expect(skipReason).toContain("pnpm conformance:fetch");
  });

  it("runs every part when the conformance data exists", () => {
    for (const name of ["etcd-raft", "porcupine"]) mkdirSync(join(directory, name));
    expect(listSkipped()).toEqual([]);
    expect(listParts(directory, 0).map(({ name }) => name)).toEqual([
      "build",
      "tests",
      "check",
      "docs",
      "conformance etcd-raft",
      "conformance porcupine",
      "sim",
    ]);
  });

  it("reads the conformance directory from OCTOPII_CONFORMANCE_DIR", () => {
    expect(getConformanceDirectory("/repo", {})).toBe("/repo/.cache/conformance");
    expect(getConformanceDirectory("/repo", { OCTOPII_CONFORMANCE_DIR: "/data" })).toBe("/data");
  });

  it("starts the simulation seeds at the current time", () => {
    const sim = listParts(directory, 1_234).find(({ name }) => name === "sim");
    const [, args = []] = sim?.command("counts.json") ?? [];
    expect(args.slice(args.indexOf("--start"))).toEqual([
      "--start",
      "1234",
      "--json",
      "counts.json",
    ]);
  });
});

describe(".ci/run", () => {
  /**
   * Runs .ci/run with a fake `npx` that prints `lines` and exits with `code`. The PATH contains
   * only that and basic shell tools.
   */
  function ci(
    lines: string,
    code: number,
  ): { last: string | undefined; status: number | null; npx: string } {
    const bin = join(directory, "bin");
    mkdirSync(join(directory, "project/.ci"), { recursive: true });
    mkdirSync(bin);
    cpSync(join(repositoryRoot, ".ci/run"), join(directory, "project/.ci/run"));
    const installer = `#!/bin/sh\necho installed > "${directory}/tools"\nexit 1\n`;
    writeFileSync(join(directory, "project/.ci/install-tools"), installer, { mode: 0o755 });
    writeFileSync(
      join(bin, "npx"),
      `#!/bin/sh\necho "$*" > "${directory}/args"\necho "$OCTOPII_CONFORMANCE_DIR" > "${directory}/data"\nprintf '${lines}'\nexit ${code}\n`,
    );
    chmodSync(join(bin, "npx"), 0o755);
    for (const name of ["bash", "sh", "dirname", "mktemp", "rm", "tee", "grep", "tail"]) {
      const path = spawnSync("which", [name], { encoding: "utf8" }).stdout.trim();
      symlinkSync(path, join(bin, name));
    }
    const { stdout, status } = spawnSync(join(directory, "project/.ci/run"), {
      encoding: "utf8",
      env: { PATH: bin, TMPDIR: directory },
    });
    const args = spawnSync("cat", [join(directory, "args")], { encoding: "utf8" }).stdout.trim();
    return { last: stdout.trimEnd().split("\n").at(-1), status, npx: args };
  }

  it("runs pnpm through npx and prints the tally last", () => {
    expect(ci("noise\\n12 passed, 0 failed\\n", 0)).toEqual({
      last: "12 passed, 0 failed",
      status: 0,
      npx: "-y pnpm@12 test",
    });
  });

  it("installs the optional programs, and runs the tests even if that fails", () => {
    expect(ci("12 passed, 0 failed\\n", 0).status).toBe(0);
    expect(readFileSync(join(directory, "tools"), "utf8")).toBe("installed\n");
  });

  it("uses a conformance directory that exists next to the checkout", () => {
    mkdirSync(join(directory, "shared/conformance"), { recursive: true });
    ci("", 0);
    const data = readFileSync(join(directory, "data"), "utf8").trim();
    expect(realpathSync(data)).toBe(realpathSync(join(directory, "shared/conformance")));
  });

  it("prints the tally last even if pnpm prints an error after it", () => {
    expect(ci("11 passed, 1 failed\\n[ELIFECYCLE] Command failed\\n", 1)).toMatchObject({
      last: "11 passed, 1 failed",
      status: 1,
    });
  });

  it("fails if there is no tally, regardless of the exit code", () => {
    expect(ci("cannot install\\n", 1)).toMatchObject({ last: "0 passed, 1 failed", status: 1 });
    rmSync(join(directory, "bin"), { recursive: true });
    expect(ci("", 0)).toMatchObject({ last: "0 passed, 1 failed", status: 1 });
  });
});
