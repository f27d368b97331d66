import { accessSync, closeSync, constants, existsSync, openSync, rmSync, statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { ClusterPlan } from "../../packages/testkit/simulator/src/plan/plan.ts";
import { chooseProfile } from "./choose-profile.ts";
import { deriveFirstSeed, getCommit } from "./commit.ts";
import { hasHistory, mixes, profiles } from "./profiles.ts";
import { createPlan } from "./run-cluster.ts";

/** The text that `--help` prints. */
export const help: string = `Runs whole clusters in one process, injects faults chosen by a seed, and checks
safety and liveness.

usage: pnpm sim [--seeds N] [--start S] [--profile P] [OPTIONS]
       pnpm sim --seed X [--profile P] [--plan JSON] [OPTIONS]

  --seeds N        number of seeds to run; default 100
  --start S        first seed; default: derived from the commit and N
  --profile P      one of the mixes or profiles below; default mix
  --minutes M      start no new seed after M minutes; default one day
  --workers W      number of threads; default one per core
  --repeat K       rerun the first K seeds in another process and compare the
                   hashes; default 3
  --watchdog S     fail a seed that runs for more than S seconds of real time;
                   default 300
  --until-failure  start no new seed after the first failure
  --shrink S       spend up to S seconds shrinking each of the first three
                   failures; default 60; 0 disables shrinking
  --json           print the summary as JSON instead of one line of text
  --json FILE      also write the summary to FILE as JSON
  --report DIR     write the plan, trace, HTML page and history of each failure
                   to DIR
  --help           print this help

  --seed X         run one seed and print its result as JSON; runs on the main
                   thread without a watchdog, so a debugger can attach; shrinks
                   a failure only if --shrink or --report is given

only with --seed:
  --plan JSON      override values of the seed's plan, e.g. to replay a shrunk
                   run
  --trace FILE     write every event, one JSON object per line
  --view FILE      write an HTML page with a timeline of each node
  --history FILE   write the client history as JSON

mixes, in which the seed selects the profile:
${[...mixes]
  .map(
    ([name, keyValue]) =>
      `  ${name.padEnd(18)} a quarter typed; also stores, ${keyValue}, server, operator`,
  )
  .join("\n")}

profiles:
${Object.values(profiles)
  .map(({ name, summary }) => `  ${name.padEnd(18)} ${summary}`)
  .join("\n")}

examples:
  pnpm sim --seeds 500
  pnpm sim --seed 52 --view run.html

The last line of output counts seeds, operations, faults by kind and failures,
and gives a hash of all runs. A seed reproduces a run only on the same commit.

Exit code: 0 no failures, 1 at least one failure, 2 invalid arguments.`;

/** The value of `--json` when no file is given. */
export const standardOutput = "-";

/** The parsed command line. */
export interface Arguments {
  readonly help: boolean;
  readonly seeds: number;
  readonly start: number;
  /** A profile or a mix. `chooseProfile` gives the profile of a seed. */
  readonly profile: string;
  readonly minutes: number;
  readonly workers: number;
  readonly repeat: number;
  /** Real-time limit for one seed. */
  readonly seedLimitMs: number;
  readonly untilFailure: boolean;
  readonly shrinkSeconds: number;
  /** A file, or {@link standardOutput}. */
  readonly json: string | null;
  readonly report: string | null;
  readonly seed: number | null;
  readonly plan: Partial<ClusterPlan>;
  readonly trace: string | null;
  readonly view: string | null;
  readonly history: string | null;
}

const text = { type: "string" } as const;
const flag = { type: "boolean" } as const;
const options = {
  seeds: text,
  start: text,
  profile: text,
  minutes: text,
  workers: text,
  repeat: text,
  watchdog: text,
  shrink: text,
  json: text,
  report: text,
  seed: text,
  plan: text,
  trace: text,
  view: text,
  history: text,
  "until-failure": flag,
  help: { type: "boolean", short: "h" },
} as const;

/**
 * Parses `process.argv`.
 * @throws if an argument is invalid or an output path is not writable.
 */
export function readArguments(): Arguments {
  const { values } = parseArgs({ options, args: process.argv.slice(2).map(completeJson) });
  const number = (
    name: "seeds" | "start" | "minutes" | "workers" | "repeat" | "watchdog" | "shrink" | "seed",
    fallback: number,
    min: number,
  ): number => {
    const given = values[name];
    const value = given === undefined ? fallback : Number(given);
    if (Number.isSafeInteger(value) && value >= min) return value;
    throw new RangeError(`--${name} must be an integer of at least ${min}, got ${String(given)}`);
  };
  const seeds = number("seeds", 100, 1);
  const read: Arguments = {
    help: values.help ?? false,
    seeds,
    start: number("start", deriveFirstSeed(getCommit(process.cwd()), seeds), 0),
    profile: values.profile ?? "mix",
    minutes: number("minutes", 24 * 60, 1),
    workers: number("workers", availableParallelism(), 1),
    repeat: number("repeat", 3, 0),
    // setTimeout() fires immediately for longer delays.
    seedLimitMs: Math.min(2 ** 31 - 1, 1_000 * number("watchdog", 300, 1)),
    untilFailure: values["until-failure"] ?? false,
    shrinkSeconds: number(
      "shrink",
      values.seed !== undefined && values.report === undefined ? 0 : 60,
      0,
    ),
    json: values.json ?? null,
    report: values.report ?? null,
    seed: values.seed === undefined ? null : number("seed", 0, 0),
    plan: readPlan(values.plan),
    trace: values.trace ?? null,
    view: values.view ?? null,
    history: values.history ?? null,
  };
  if (!read.help) validateArguments(read, Object.keys(values));
  return read;
}

const forOneSeed: readonly string[] = ["plan", "trace", "view", "history"];
const forManySeeds: readonly string[] = [
  "seeds",
  "start",
  "minutes",
  "workers",
  "repeat",
  "until-failure",
];

/**
 * Validates the options up front, so that a long run is not lost to a mistake found at its end.
 * @param given - the names of the options on the command line.
 */
function validateArguments(read: Arguments, given: readonly string[]): void {
  const { seed, plan, json, trace, view, history, report, shrinkSeconds } = read;
  const profile = chooseProfile(read.profile, seed ?? read.start);
  const unused = given.find((name) => (seed === null ? forOneSeed : forManySeeds).includes(name));
  if (unused !== undefined)
    throw new RangeError(
      seed === null ? `--${unused} requires --seed` : `--${unused} cannot be used with --seed`,
    );
  if (seed !== null && given.includes("watchdog") && report === null && shrinkSeconds === 0)
    throw new RangeError("--watchdog with --seed requires --shrink or --report");
  if (history !== null && !hasHistory(profile))
    throw new RangeError(`--history cannot be used with --profile ${profile}`);
  if (seed !== null) createPlan({ seed, profile, plan });
  for (const path of [json === standardOutput ? null : json, trace, view, history])
    if (path !== null) checkFile(path);
  if (report !== null) checkDirectory(resolve(report));
}

/** Checks that the file is writable, without changing it or leaving a new file behind. */
function checkFile(path: string): void {
  const wasThere = existsSync(path);
  closeSync(openSync(path, "a"));
  if (!wasThere) rmSync(path);
}

/** Checks the nearest existing ancestor. The directory is created only if a seed fails. */
function checkDirectory(path: string): void {
  if (!existsSync(path) && dirname(path) !== path) return checkDirectory(dirname(path));
  if (!statSync(path).isDirectory())
    throw new RangeError(`--report requires a directory, but ${path} is not one`);
  accessSync(path, constants.W_OK);
}

/** Gives a bare `--json` a value, because `parseArgs` does not support optional values. */
function completeJson(word: string, at: number, words: readonly string[]): string {
  const next = words[at + 1];
  return word === "--json" && (next === undefined || /^-./.test(next))
    ? `--json=${standardOutput}`
    : word;
}

function readPlan(json: string | undefined): Partial<ClusterPlan> {
  if (json === undefined) return {};
  const value: unknown = JSON.parse(json);
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value;
  throw new RangeError("--plan must be a JSON object, as printed by a failed run");
}
