import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { profileOf } from "../plan/profiles.js";
import type { ClusterRunResult } from "../run/options.js";
import { type SimulationSummary, SummaryBuilder, summaryLine } from "../runner/summary.js";
import { type Arguments, standardOutput } from "./arguments.js";
import { explainFailures } from "./explain-failures.js";
import { runPool } from "./seed-pool.js";

/** A line of progress is printed so often at most, in milliseconds. */
const progressMs = 2_000;

/** Runs a range of seeds, explains what failed, and prints the verdict. @returns whether nothing failed. */
export async function runMany(options: Arguments, program: URL): Promise<boolean> {
  const { start, seeds, profile, workers, untilFailure, seedLimitMs } = options;
  const builder = new SummaryBuilder(start);
  let shownAt = 0;
  const hashes = new Map<number, string>();
  const onEnd = (result: ClusterRunResult | null): void => {
    if (result !== null && result.seed < start + options.repeat)
      hashes.set(result.seed, result.hash);
    // Its explanation comes at the end, which may be half an hour away.
    if (result?.failure)
      process.stderr.write(`seed ${result.seed} fails: ${result.failure.oracle}\n`);
    if (performance.now() - shownAt < progressMs) return;
    shownAt = performance.now();
    process.stderr.write(`${builder.finished} of ${seeds} seeds, ${builder.failed} failures\n`);
  };
  const timeLimitMs = options.minutes * 60_000;
  await runPool(
    { program, start, seeds, profile, workers, untilFailure, seedLimitMs, timeLimitMs, onEnd },
    builder,
  );
  await repeat(hashes, options, builder, program);
  const summary = builder.summary();
  await explainFailures(summary.failures, options, program);
  const isComplete = judgeMarks(summary, profile);
  if (options.json !== null && options.json !== standardOutput)
    writeFileSync(options.json, `${JSON.stringify(summary, null, 2)}\n`);
  process.stdout.write(
    `${options.json === standardOutput ? JSON.stringify(summary) : summaryLine(summary)}\n`,
  );
  return summary.failed === 0 && isComplete;
}

/** The same seeds in other processes, with another hash seed and heap: whatever differs is a leak of the real world. */
async function repeat(
  hashes: ReadonlyMap<number, string>,
  options: Arguments,
  summary: SummaryBuilder,
  program: URL,
): Promise<void> {
  const { profile, seedLimitMs } = options;
  for (const [seed, hash] of hashes) {
    const flags = [`--hash-seed=${(seed % 1_000_000) + 1}`, "--max-semi-space-size=2"];
    const args = [...flags, fileURLToPath(program), "--seed", String(seed), "--profile", profile];
    const limits = {
      env: { ...process.env, TZ: "Pacific/Chatham" },
      timeout: seedLimitMs,
      killSignal: "SIGKILL",
    } as const;
    const child: Ended = await promisify(execFile)(process.execPath, args, limits).catch(
      (error: Ended) => error,
    );
    const other = /"hash":"([0-9a-f]+)"/.exec(child.stdout ?? "")?.[1] ?? "none";
    if (child.killed === true)
      summary.addFailure({
        seed,
        oracle: "watchdog",
        message: `no result after ${seedLimitMs / 1000} s in another process`,
      });
    else if (other !== hash)
      summary.addFailure({
        seed,
        oracle: "determinism",
        message: `hash ${hash} here, ${other} in another process`,
      });
  }
}

/** How a process ended. */
interface Ended {
  readonly stdout?: string;
  /** It took too long. */
  readonly killed?: boolean;
}

/** A profile that is meant to get everywhere must have got everywhere. */
function judgeMarks({ passed, failed, missing }: SimulationSummary, profile: string): boolean {
  if (missing.length === 0 || passed + failed < profileOf(profile).marksFromSeeds) return true;
  process.stderr.write(`these marks were hit by no seed: ${missing.join(", ")}\n`);
  return false;
}
