import { existsSync, readFileSync } from "node:fs";
import { describeFailure, type RunResult, run } from "../shared/run.js";
import { type DetailedTally, parseTally } from "../shared/tally.js";
import type { Part } from "./parts.js";

/** A part's counts, corrected for how its process exited. */
export interface Evaluation extends DetailedTally {
  /** A failure of the part as a whole, such as a crash, or null. */
  readonly problem: string | null;
}

/** The result of running a part. */
export interface PartResult extends Evaluation {
  readonly name: string;
  readonly elapsedMs: number;
}

/** Runs a part and forwards its output to stderr. */
export async function runPart(part: Part, countsFile: string): Promise<PartResult> {
  const [command, args] = part.command(countsFile);
  const result = await run(command, args, { output: "stderr", timeoutMs: part.timeoutMs });
  const text = existsSync(countsFile) ? readFileSync(countsFile, "utf8") : null;
  return { name: part.name, elapsedMs: result.elapsedMs, ...evaluatePart(part, result, text) };
}

/** Counts one failure for a part that crashed, wrote no counts or ran no tests. */
export function evaluatePart(part: Part, result: RunResult, counts: string | null): Evaluation {
  const problem = describeFailure(result);
  if (!part.counts)
    return {
      passed: problem === null ? 1 : 0,
      failed: problem === null ? 0 : 1,
      failures: [],
      problem,
    };
  const tally = counts === null ? null : parseTally(counts);
  if (tally === null)
    return { passed: 0, failed: 1, failures: [], problem: problem ?? "wrote no counts" };
  if (tally.failed > 0) return { ...tally, problem: null };
  if (problem !== null) return { ...tally, failed: 1, problem };
  return tally.passed === 0
    ? { ...tally, failed: 1, problem: "ran no tests" }
    : { ...tally, problem: null };
}
