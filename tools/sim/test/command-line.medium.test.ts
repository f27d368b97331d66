import { readdirSync } from "node:fs";
import { join } from "node:path";
import { createTestDirectory } from "@octopii/test-helpers/temporary-directory";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { readText } from "../../shared/files.ts";
import { type Arguments, readArguments } from "../arguments.ts";
import { explainFailures } from "../explain-failures.ts";
import { createPlan } from "../run-cluster.ts";
import type { SeedFailure } from "../summary.ts";

const { argv } = process;
let directory = "";
beforeEach(() => {
  directory = createTestDirectory();
});
afterEach(() => {
  process.argv = argv;
  vi.restoreAllMocks();
});

function read(...words: string[]): Arguments {
  process.argv = ["node", "program", ...words];
  return readArguments();
}

async function explained(failures: SeedFailure[], ...words: string[]): Promise<string> {
  const output: string[] = [];
  vi.spyOn(process.stderr, "write").mockImplementation((text) => output.push(String(text)) > 0);
  await explainFailures(
    failures,
    read(...words),
    new URL("./failing-program.mjs", import.meta.url),
  );
  return output.join("");
}

const failure = { seed: 1, oracle: "vote", message: "vote: among 5" };

it("rejects ineffective options and invalid plans without creating files", () => {
  const view = ["--view", join(directory, "run.html")];
  expect(() => read("--seeds", "1", ...view)).toThrow("--view requires --seed");
  expect(() => read("--plan", "{}")).toThrow("--plan requires --seed");
  expect(() => read("--seed", "1", "--workers", "2")).toThrow(
    "--workers cannot be used with --seed",
  );
  expect(() => read("--seed", "1", "--plan", '{"nodes":0}', ...view)).toThrow("nodes must be");
  expect(() => read("--seed", "1", "--plan", '{"keep":{"faults":3}}')).toThrow(
    "keep.faults must be",
  );
  expect(() => read("--seed", "1", "--report", import.meta.filename, ...view)).toThrow(
    "--report requires a directory",
  );
  expect(readdirSync(directory)).toEqual([]);
});

it("clamps --watchdog to the maximum timer delay", () => {
  expect(read("--watchdog", "9999999").seedLimitMs).toBe(2 ** 31 - 1);
});

it("prints the version, configuration and replay command of a failure", async () => {
  const output = await explained([failure], "--seed", "1");
  expect(output).toMatch(/^ {2}code: commit ([0-9a-f]{40}(-dirty)?|unknown), Node\.js v\d+/m);
  expect(output).toMatch(/^ {2}configuration: \{.*"nodes":\d/m);
  expect(output).toMatch(/replay: .* --seed 1 --profile typed\n$/);
});

it("names the profile of each seed of a mix in its replay command", async () => {
  const output = await explained([{ ...failure, seed: 0 }, failure], "--shrink", "0");
  expect(output.match(/(?<=replay: ).*/g)).toEqual([
    "pnpm sim --seed 0 --profile async-machine",
    "pnpm sim --seed 1 --profile typed",
  ]);
});

it("keeps explicit overrides in the replay command of a shrunk run", async () => {
  const { meanSyncMs } = createPlan({ seed: 1 });
  const output = await explained(
    [failure],
    "--seed",
    "1",
    "--plan",
    JSON.stringify({ nodes: 5, meanSyncMs }),
    "--shrink",
    "60",
  );
  // On Windows, the quotes of the plan are escaped.
  expect(output.replaceAll("\\", "")).toMatch(
    new RegExp(`failure: .*\\n {2}replay: .*"meanSyncMs":${meanSyncMs}`),
  );
});

it("writes one report per failure of a seed, each message with its plan", async () => {
  const nondeterministic = { seed: 1, oracle: "determinism", message: "two hashes" };
  const output = await explained(
    [failure, nondeterministic],
    "--seed",
    "1",
    "--plan",
    '{"nodes":5}',
    "--report",
    directory,
  );
  expect(output).toContain("shrunk: 3 nodes (1 initial member), 8 operations (7 acknowledged)");
  expect(readdirSync(directory).sort()).toEqual(["seed-1-determinism.json", "seed-1.json"]);
  expect(JSON.parse(readText(directory, "seed-1.json"))).toMatchObject({
    message: "vote: among 5",
    configuration: { nodes: 5 },
    shrunk: { message: "vote: among 1", configuration: { nodes: 1 } },
  });
});
