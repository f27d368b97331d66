/** Kills mutants with the cluster simulator. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { run } from "../shared/run.ts";

/** The seeds to simulate. */
export interface SeedRange {
  readonly start: number;
  readonly seeds: number;
}

/** A failed seed and the oracle that detected the failure. */
export interface SeedFailure {
  readonly seed: number;
  readonly oracle: string;
}

/** These failures do not kill a mutant, because an outdated patch that throws causes them too. */
const inconclusiveOracles = ["error", "undecided"];
const timeoutMs = 30 * 60_000;

/**
 * Returns the first seed that fails in `program` but passes in `control`, a build without the
 * mutant. Returns null if the mutant survives.
 */
export async function findFailingSeed(
  program: string,
  control: string,
  profile: string,
  range: SeedRange,
): Promise<SeedFailure | null> {
  const end = range.start + range.seeds;
  for (let start = range.start; start < end;) {
    const [failure] = await simulate(program, profile, { start, seeds: end - start });
    if (failure === undefined) return null;
    start = failure.seed + 1;
    if (inconclusiveOracles.includes(failure.oracle)) continue;
    const controlFailures = await simulate(control, profile, { start: failure.seed, seeds: 1 });
    if (controlFailures.length === 0) return failure;
    process.stderr.write(
      `Seed ${failure.seed} of ${profile} also fails without a mutant: ${failure.oracle}\n`,
    );
  }
  return null;
}

/** Runs seeds until one fails. Uses one worker, because the sandboxes already run in parallel. */
async function simulate(
  program: string,
  profile: string,
  range: SeedRange,
): Promise<readonly SeedFailure[]> {
  const json = `${program}.json`;
  rmSync(json, { force: true });
  const options = { ...range, profile, json, workers: 1, shrink: 0, repeat: 0, watchdog: 30 };
  const args = Object.entries(options).flatMap(([name, value]) => [`--${name}`, String(value)]);
  const { output } = await run(process.execPath, [program, "--until-failure", ...args], {
    timeoutMs,
  });
  if (!existsSync(json)) throw new Error(`The simulator wrote no result:\n${output}`);
  return JSON.parse(readFileSync(json, "utf8")).failures;
}
