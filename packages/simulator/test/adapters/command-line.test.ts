import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type Arguments, readArguments } from "../../src/adapters/arguments.js";
import { explainFailures } from "../../src/adapters/explain-failures.js";
import { planOf } from "../../src/index.js";
import type { SeedFailure } from "../../src/runner/summary.js";

const { argv } = process;
let directory = "";
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "octopii-command-line-"));
});
afterEach(() => {
  process.argv = argv;
  vi.restoreAllMocks();
  rmSync(directory, { recursive: true, force: true });
});

function read(...words: string[]): Arguments {
  process.argv = ["node", "program", ...words];
  return readArguments();
}

async function explained(failures: SeedFailure[], ...words: string[]): Promise<string> {
  const said: string[] = [];
  vi.spyOn(process.stderr, "write").mockImplementation((text) => said.push(String(text)) > 0);
  await explainFailures(
    failures,
    read(...words),
    new URL("./failing-program.mjs", import.meta.url),
  );
  return said.join("");
}

const failure = { seed: 1, oracle: "vote", message: "vote: among 5" };

it("refuses options that would do nothing, and plans that make no sense, and leaves no file", () => {
  const view = ["--view", join(directory, "run.html")];
  expect(() => read("--seeds", "1", ...view)).toThrow("--view needs --seed");
  expect(() => read("--plan", "{}")).toThrow("--plan needs --seed");
  expect(() => read("--seed", "1", "--workers", "2")).toThrow("--workers does not go with --seed");
  expect(() => read("--seed", "1", "--plan", '{"nodes":0}', ...view)).toThrow("nodes must be");
  expect(() => read("--seed", "1", "--plan", '{"keep":{"faults":3}}')).toThrow(
    "keep.faults must be",
  );
  expect(() => read("--seed", "1", "--report", import.meta.filename, ...view)).toThrow(
    "--report takes a directory",
  );
  expect(readdirSync(directory)).toEqual([]);
});

it("takes a watchdog of any length for one that a timer can wait for", () => {
  expect(read("--watchdog", "9999999").seedLimitMs).toBe(2 ** 31 - 1);
});

it("names code and configuration of each failure, and a command that can be pasted", async () => {
  const said = await explained([failure], "--seed", "1");
  expect(said).toMatch(/^ {2}code: @octopii\/simulator \d+\.\d+\.\d+/m);
  expect(said).toMatch(/^ {2}configuration: \{.*"nodes":\d/m);
  expect(said).toMatch(/replay: .* --seed 1 --profile swarm\n$/);
});

it("repeats in a shrunk run's command what was given, even if the seed draws the same", async () => {
  const { flushMs } = planOf({ seed: 1 });
  const said = await explained(
    [failure],
    "--seed",
    "1",
    "--plan",
    JSON.stringify({ nodes: 5, flushMs }),
    "--shrink",
    "60",
  );
  expect(said).toMatch(new RegExp(`it says: .*\\n {2}replay: .*"flushMs":${flushMs}`));
});

it("reports each message with the plan that gives it, and each way in which a seed has failed", async () => {
  const differing = { seed: 1, oracle: "determinism", message: "two hashes" };
  const said = await explained(
    [failure, differing],
    "--seed",
    "1",
    "--plan",
    '{"nodes":5}',
    "--report",
    directory,
  );
  expect(said).toContain("shrunk: 3 nodes (1 founder), 8 operations (7 acknowledged)");
  expect(readdirSync(directory).sort()).toEqual(["seed-1-determinism.json", "seed-1.json"]);
  expect(JSON.parse(readFileSync(join(directory, "seed-1.json"), "utf8"))).toMatchObject({
    message: "vote: among 5",
    configuration: { nodes: 5 },
    shrunk: { message: "vote: among 1", configuration: { nodes: 1 } },
  });
});
