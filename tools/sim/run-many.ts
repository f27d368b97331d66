import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type Arguments, standardOutput } from "./arguments.ts";
import { chooseProfile } from "./choose-profile.ts";
import { explainFailures } from "./explain-failures.ts";
import { SeedThread } from "./seed-thread.ts";
import { type SimulationSummary, SummaryBuilder, summaryLine } from "./summary.ts";

/** Minimum interval between progress lines. */
const progressMs = 2_000;
/** This many seeds of the profile `nightly` must reach every coverage mark. */
const minSeedsForCoverage = 1_000;

/**
 * Runs a range of seeds, reports the failures and prints a summary.
 * @returns true if all seeds passed and the required coverage was reached.
 */
export async function runMany(options: Arguments, program: URL): Promise<boolean> {
  const { start, seeds, workers, untilFailure, seedLimitMs } = options;
  const builder = new SummaryBuilder(start);
  // Other profiles in a mix must not hide a coverage mark that `nightly` no longer reaches.
  const nightly = new SummaryBuilder(start);
  let shownAt = 0;
  const hashes = new Map<number, string>();
  const endsAt = performance.now() + options.minutes * 60_000;
  let next = start;
  const isOver = (): boolean =>
    next >= start + seeds || performance.now() > endsAt || (untilFailure && builder.failed > 0);
  const runSeed = async (thread: SeedThread, seed: number): Promise<void> => {
    const profile = chooseProfile(options.profile, seed);
    const startedAt = performance.now();
    const result = await thread.run({ seed, profile });
    if (typeof result === "string") builder.addLost({ seed, oracle: "watchdog", message: result });
    else {
      builder.add(result, performance.now() - startedAt);
      if (profile === "nightly") nightly.add(result, 0);
      if (seed < start + options.repeat) hashes.set(seed, result.hash);
      // Report it now: the details follow only after all seeds have run.
      if (result.failure)
        process.stderr.write(`seed ${seed} of ${profile} fails: ${result.failure.oracle}\n`);
    }
    if (performance.now() - shownAt < progressMs) return;
    shownAt = performance.now();
    process.stderr.write(`${builder.finished} of ${seeds} seeds, ${builder.failed} failures\n`);
  };
  const runWorker = async (): Promise<void> => {
    const thread = new SeedThread(program, seedLimitMs);
    while (!isOver()) await runSeed(thread, next++);
    await thread.stop();
  };
  await Promise.all(Array.from({ length: Math.min(workers, seeds) }, runWorker));
  await checkDeterminism(hashes, options, builder, program);
  const summary = builder.summary();
  await explainFailures(summary.failures, options, program);
  const isComplete = checkCoverage(nightly.summary());
  if (options.json !== null && options.json !== standardOutput)
    writeFileSync(options.json, `${JSON.stringify(summary, null, 2)}\n`);
  process.stdout.write(
    `${options.json === standardOutput ? JSON.stringify(summary) : summaryLine(summary)}\n`,
  );
  return summary.failed === 0 && isComplete;
}

/**
 * Reruns seeds in a child process with a different V8 hash seed, heap size and time zone. A
 * different hash means that the run depends on something outside the simulation.
 */
async function checkDeterminism(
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
    const child: ChildResult = await promisify(execFile)(process.execPath, args, limits).catch(
      (error: ChildResult) => error,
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

/** The result of a child process. */
interface ChildResult {
  readonly stdout?: string;
  /** True if it timed out. */
  readonly killed?: boolean;
}

/** Returns false if enough seeds ran to require full coverage, and a mark was missed. */
function checkCoverage({ passed, failed, missing }: SimulationSummary): boolean {
  if (missing.length === 0 || passed + failed < minSeedsForCoverage) return true;
  process.stderr.write(`no seed reached these coverage marks: ${missing.join(", ")}\n`);
  return false;
}
