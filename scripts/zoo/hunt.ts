import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { run } from "../lib/run.js";
import { breed } from "./breed.js";
import type { Bug } from "./bug.js";

/** How hard a bug is looked for. */
export interface HuntOptions {
  readonly seeds: number;
  readonly start: number;
  readonly workers: number;
  readonly timeLimitMs: number;
}

/** What became of a bug. */
export interface Catch {
  readonly bug: Bug;
  /** How many seeds had been run when it showed; null if it did not. */
  readonly seeds: number | null;
  /** The promise that it broke, or what went wrong with the hunt. */
  readonly oracle: string;
  readonly elapsedMs: number;
}

/** No catch: a patch that has gone out of date and merely throws would fail so, too. */
const inconclusive = ["error", "undecided"];

/** A seed that failed. */
interface Failure {
  readonly seed: number;
  readonly oracle: string;
}

/**
 * Runs seeds against a build with the bug in it until one fails that passes without the bug.
 * @param control - the program of a build without any bug.
 */
export async function hunt(
  bug: Bug,
  control: string,
  workplace: string,
  options: HuntOptions,
): Promise<Catch> {
  const begun = performance.now();
  const directory = join(workplace, bug.name.replace(/[^a-z0-9]+/gi, "-"));
  const end = (seeds: number | null, oracle: string): Catch => ({
    bug,
    seeds,
    oracle,
    elapsedMs: performance.now() - begun,
  });
  try {
    const caught = await search(
      await breed(bug, directory),
      control,
      bug.profile ?? "swarm",
      options,
    );
    return caught === null ? end(null, "") : end(caught.seed - options.start + 1, caught.oracle);
  } catch (error) {
    return end(null, `no hunt: ${error instanceof Error ? error.message : String(error)}`);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** The first seed that fails by `program` and passes by `control`: otherwise it is not the bug that it has found. Null if there is none. */
export async function search(
  program: string,
  control: string,
  profile: string,
  options: HuntOptions,
): Promise<Failure | null> {
  const last = options.start + options.seeds - 1;
  for (let start = options.start; start <= last; ) {
    const failures = await failuresOf(program, profile, {
      ...options,
      start,
      seeds: last - start + 1,
    });
    if (failures.length === 0) return null;
    for (const failure of failures) {
      start = failure.seed + 1;
      if (inconclusive.includes(failure.oracle)) continue;
      if (
        (await failuresOf(control, profile, { ...options, start: failure.seed, seeds: 1 }))
          .length === 0
      )
        return failure;
      process.stderr.write(
        `seed ${failure.seed} of ${profile} fails without any bug, too: ${failure.oracle}\n`,
      );
    }
  }
  return null;
}

/** Runs seeds until one fails. Others that were under way may fail as well. */
async function failuresOf(
  program: string,
  profile: string,
  options: HuntOptions,
): Promise<readonly Failure[]> {
  const json = `${program}.json`;
  const { seeds, start, workers, timeLimitMs } = options;
  const range = ["--seeds", String(seeds), "--start", String(start), "--workers", String(workers)];
  const manner = [
    "--until-failure",
    "--shrink",
    "0",
    "--repeat",
    "0",
    "--watchdog",
    "30",
    "--profile",
    profile,
    "--json",
    json,
  ];
  await run(process.execPath, [program, ...range, ...manner], { output: "capture", timeLimitMs });
  const { failures } = JSON.parse(readFileSync(json, "utf8")) as {
    readonly failures: readonly Failure[];
  };
  rmSync(json);
  return failures;
}
