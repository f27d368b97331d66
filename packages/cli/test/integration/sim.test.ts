import { beforeAll, describe, expect, it } from "vitest";
import { checkBuild, octopii } from "../support/program.js";

beforeAll(checkBuild);

describe("octopii sim", () => {
  it("gives the same result on one thread and on two", { timeout: 120_000 }, async () => {
    const run = (workers: string) =>
      octopii("sim", "--seeds", "2", "--start", "1", "--repeat", "0", "--workers", workers);
    const alone = await run("1");
    expect(alone).toMatchObject({
      code: 0,
      stdout: expect.stringMatching(/\b2 seeds\b.*\b0 failures\b/),
    });
    // Ignore the throughput, which varies.
    const counted = (line: string): string => line.replace(/ \(\d+ per second and thread\)/, "");
    const both = await run("2");
    expect([both.code, counted(both.stdout)]).toEqual([0, counted(alone.stdout)]);
  });

  it("prints the verdict as JSON if --json has no file name", { timeout: 60_000 }, async () => {
    const { code, stdout } = await octopii(
      "sim",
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

  it("rejects an unwritable output file before running any seed", async () => {
    const { code, stdout, stderr } = await octopii(
      "sim",
      "--seeds",
      "1",
      "--json",
      "/nowhere/verdict.json",
    );
    expect([code, stdout]).toEqual([2, ""]);
    expect(stderr).toBe(
      "octopii sim: ENOENT: no such file or directory, open '/nowhere/verdict.json'; see \"octopii sim --help\".\n",
    );
  });

  it("names itself in usage errors", async () => {
    expect(await octopii("sim", "--seeds", "none")).toMatchObject({
      code: 2,
      stdout: "",
      stderr:
        'octopii sim: --seeds must be an integer of at least 1, got none; see "octopii sim --help".\n',
    });
  });
});
