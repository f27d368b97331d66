import { existsSync } from "node:fs";
import { describeFailure, run } from "../shared/run.ts";
import type { Tally } from "../shared/tally.ts";
import { readJson } from "../shared/workspace.ts";

/** One command of `pnpm test` or `pnpm test:full`. */
export interface Part {
  readonly name: string;
  readonly command: readonly string[];
  readonly env?: NodeJS.ProcessEnv;
  /** The file to which the command writes its {@link Counts}. Without one, it is a single test. */
  readonly countsFile?: string;
  /** Set if the part cannot run on this machine. Says why, and how to enable it. */
  readonly skipReason?: string;
}

/** A tally with a description of each failure. */
export interface Counts extends Tally {
  readonly failures: readonly unknown[];
  /** The number of tests that could not run on this machine, by reason. */
  readonly skipReasons?: Readonly<Record<string, number>>;
}

/** Runs a part. One that crashes, writes no counts or runs no tests has at least one failure. */
export async function runPart({ name, command, env = {}, countsFile }: Part): Promise<Counts> {
  const [program = "", ...args] = command;
  const result = await run(program, args, { output: "stderr", timeoutMs: 60 * 60_000, env });
  const problem = describeFailure(result);
  const counts: Counts = {
    passed: countsFile === undefined && problem === null ? 1 : 0,
    failed: 0,
    failures: [],
    ...(countsFile !== undefined && existsSync(countsFile) && readJson<object>(countsFile)),
  };
  if (counts.failed > 0 || (problem === null && counts.passed > 0)) return counts;
  return { ...counts, failed: 1, failures: [`${name}: ${problem ?? "ran no tests"}`] };
}
