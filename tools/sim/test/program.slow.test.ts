import { spawnSync } from "node:child_process";
import { beforeAll, describe, expect, it } from "vitest";
import { repositoryRoot } from "../../shared/root.ts";
import { buildSimulator } from "../build-simulator.ts";

let program = "";
beforeAll(async () => {
  program = await buildSimulator(repositoryRoot, "test");
}, 120_000);

function sim(...args: string[]) {
  const { status, stdout, stderr } = spawnSync(process.execPath, [program, ...args], {
    encoding: "utf8",
    timeout: 120_000,
  });
  return { code: status, stdout, stderr };
}

describe("pnpm sim", () => {
  it("gives the same result on one thread and on two", { timeout: 120_000 }, () => {
    const run = (workers: string) =>
      sim("--seeds", "2", "--start", "1", "--repeat", "0", "--workers", workers);
    const alone = run("1");
    expect(alone).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/\b2 seeds\b.*\b0 failures\b/),
    });
    // Ignore the throughput, which varies.
    const counted = (line: string): string => line.replace(/ \(\d+ per second and thread\)/, "");
    const both = run("2");
    expect([both.code, counted(both.stdout)]).toEqual([0, counted(alone.stdout)]);
  });

  it("prints the verdict as JSON if --json has no file name", () => {
    const { code, stdout } = sim(
      "--json",
      "--seeds",
      "1",
      "--start",
      "1",
      "--repeat",
      "0",
      "--profile",
      "no-faults",
    );
    expect(code).toBe(0);
    expect(JSON.parse(stdout)).toMatchObject({ passed: 1, failed: 0 });
  });

  it("rejects an unwritable output file before running any seed", () => {
    const { code, stdout, stderr } = sim("--seeds", "1", "--json", "/nowhere/verdict.json");
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toMatch(/^pnpm sim: ENOENT: .*verdict\.json'; see "pnpm sim --help"\.\n$/);
  });

  it("runs a store by default, and replays that seed alone", { timeout: 240_000 }, () => {
    const { hash } = JSON.parse(
      sim("--json", "--seeds", "1", "--start", "5", "--repeat", "0").stdout,
    );
    expect(JSON.parse(sim("--seed", "5").stdout)).toMatchObject({ profile: "store", hash });
  });

  it("names itself in usage errors", () => {
    expect(sim("--seeds", "none")).toMatchObject({
      code: 2,
      stdout: "",
      stderr:
        'pnpm sim: --seeds must be an integer of at least 1, got none; see "pnpm sim --help".\n',
    });
  });
});
