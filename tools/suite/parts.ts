import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { scriptCommand, toolPath } from "../shared/run.js";

/** A part of `pnpm test`. */
export interface Part {
  readonly name: string;
  /** Returns the command line, given the file that the command writes its counts to. */
  readonly command: (countsFile: string) => [command: string, args: readonly string[]];
  /** False if the command writes no counts. It then counts as a single test. */
  readonly counts: boolean;
  readonly timeoutMs: number;
  /** Set if the part cannot run on this machine. Says why, and how to enable it. */
  readonly skipReason?: string;
}

/** The number of clusters that `pnpm test` simulates. */
const simulationSeeds = 500;
const minuteMs = 60_000;

/** Returns the directory that holds the etcd and Porcupine test data. */
export function getConformanceDirectory(root: string, env: NodeJS.ProcessEnv): string {
  return resolve(root, env.OCTOPII_CONFORMANCE_DIR || ".cache/conformance");
}

/** Returns the parts in the order in which they run. */
export function listParts(conformanceDirectory: string, nowMs: number): Part[] {
  // Starting at the current time gives every run new seeds.
  const seeds = ["--seeds", String(simulationSeeds), "--start", String(nowMs)];
  return [
    {
      name: "build",
      command: () => scriptCommand("tools/build/main.ts"),
      counts: false,
      timeoutMs: 10 * minuteMs,
    },
    { name: "tests", command: vitestCommand, counts: true, timeoutMs: 35 * minuteMs },
    createScriptPart("check", "tools/suite/check.ts", [], 10 * minuteMs),
    createScriptPart("docs", "tools/docs/main.ts", [], 10 * minuteMs),
    createConformancePart("etcd-raft", conformanceDirectory),
    createConformancePart("porcupine", conformanceDirectory),
    createScriptPart(
      "sim",
      "tools/launch/sim.ts",
      ["--report", ".cache/sim-failures", ...seeds],
      20 * minuteMs,
    ),
  ];
}

const reporter = join(import.meta.dirname, "tally-reporter.ts");

/** Returns the command line that runs Vitest and writes its counts to `countsFile`. */
export function vitestCommand(countsFile: string): [command: string, args: readonly string[]] {
  return [
    toolPath("vitest"),
    ["run", "--reporter=dot", `--reporter=${reporter}`, `--outputFile.tally=${countsFile}`],
  ];
}

function createScriptPart(
  name: string,
  path: string,
  args: readonly string[],
  timeoutMs: number,
): Part {
  return {
    name,
    command: (countsFile) => scriptCommand(path, ...args, "--json", countsFile),
    counts: true,
    timeoutMs,
  };
}

function createConformancePart(suite: string, conformanceDirectory: string): Part {
  const directory = join(conformanceDirectory, suite);
  const part = createScriptPart(
    `conformance ${suite}`,
    "tools/conformance/main.ts",
    [suite, directory],
    10 * minuteMs,
  );
  if (existsSync(directory)) return part;
  return {
    ...part,
    skipReason: `${directory} does not exist. Run "pnpm conformance:fetch", or set OCTOPII_CONFORMANCE_DIR.`,
  };
}
