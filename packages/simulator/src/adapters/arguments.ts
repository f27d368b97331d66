import { accessSync, closeSync, constants, existsSync, openSync, rmSync, statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { dirname, resolve } from "node:path";
import { parseArgs } from "node:util";
import type { ClusterPlan } from "../plan/plan.js";
import { profileOf, profiles } from "../plan/profiles.js";
import { planOf } from "../run/cluster-run.js";

/** By what name this program was called: `pnpm sim` and `octopii sim` start it too. */
export const commandName: string = process.env.OCTOPII_COMMAND ?? "octopii-sim";

/** What `--help` prints. */
export const help: string = `Runs simulated clusters: whole nodes in one process, under the faults that each
seed draws, and checks every promise.

usage: ${commandName} [--seeds N] [--start S] [--profile P] [OPTIONS]
       ${commandName} --seed X [--profile P] [--plan JSON] [OPTIONS]

  --seeds N        how many seeds to run; default 100
  --start S        the first seed; default: fresh ones, from the clock
  --profile P      what seeds draw from, as below; default swarm
  --minutes M      begin no further seed after this long (default: a day)
  --workers W      threads; default: one per core
  --repeat K       run the first K seeds again in another process, and compare
                   the hashes; default 3
  --watchdog S     give up on a seed that takes longer than this by the clock on
                   the wall: it has hung; default 120
  --until-failure  begin no further seed once one has failed
  --shrink S       spend up to S seconds on making each of the first failures
                   smaller; default 60; 0: not at all
  --json           print the verdict as JSON, in place of the last line
  --json FILE      also write the verdict there, as JSON
  --report DIR     write each failure there: its plan, its trace, a page to look
                   at it, and the history
  --help           print this

  --seed X         run one seed alone and print what it did, as JSON; in this
                   thread and without a watchdog, for debuggers; a failure is
                   made smaller if --shrink or --report is given

only with --seed:
  --plan JSON      takes the place of what the seed draws: what a shrunk run is
                   repeated with
  --trace FILE     write every event of that run, one JSON object per line
  --view FILE      write one HTML page with what happened on each node
  --edn FILE       write the clients' history as Jepsen's EDN
  --history FILE   write it as JSON

profiles:
${Object.values(profiles)
  .map(({ name, summary }) => `  ${name.padEnd(12)}${summary}`)
  .join("\n")}

examples:
  ${commandName} --seeds 500
  ${commandName} --seed 52 --view run.html

The last line counts seeds, operations, faults by kind and failures, and gives a
hash of the run. What a seed means holds for one version of this program.

Exit code: 0 nothing failed, 1 something did, 2 bad input.`;

/** What `--json` stands for without a file. */
export const standardOutput = "-";

/** A command line, read. */
export interface Arguments {
  readonly help: boolean;
  readonly seeds: number;
  readonly start: number;
  readonly profile: string;
  readonly minutes: number;
  readonly workers: number;
  readonly repeat: number;
  /** So long may a seed take, in milliseconds of real time. */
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
  readonly edn: string | null;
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
  edn: text,
  history: text,
  "until-failure": flag,
  help: { type: "boolean", short: "h" },
} as const;

/** @throws what is wrong with the command line, as a sentence. */
export function readArguments(): Arguments {
  const { values } = parseArgs({ options, args: process.argv.slice(2).map(completeJson) });
  const number = (
    name: "seeds" | "start" | "minutes" | "workers" | "repeat" | "watchdog" | "shrink" | "seed",
    fallback: number,
    least: number,
  ): number => {
    const given = values[name];
    const value = given === undefined ? fallback : Number(given);
    if (Number.isSafeInteger(value) && value >= least) return value;
    throw new RangeError(`--${name} takes a whole number from ${least}, not ${String(given)}`);
  };
  const read: Arguments = {
    help: values.help ?? false,
    seeds: number("seeds", 100, 1),
    start: number("start", Date.now(), 0),
    profile: profileOf(values.profile ?? "swarm").name,
    minutes: number("minutes", 24 * 60, 1),
    workers: number("workers", availableParallelism(), 1),
    repeat: number("repeat", 3, 0),
    // A longer timer would fire at once.
    seedLimitMs: Math.min(2 ** 31 - 1, 1_000 * number("watchdog", 120, 1)),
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
    edn: values.edn ?? null,
    history: values.history ?? null,
  };
  if (!read.help) check(read, Object.keys(values));
  return read;
}

const forOneSeed: readonly string[] = ["plan", "trace", "view", "edn", "history"];
const forManySeeds: readonly string[] = [
  "seeds",
  "start",
  "minutes",
  "workers",
  "repeat",
  "until-failure",
];

/** What is found out at the end of a long run costs that run. @param given - the names of the options on the command line. */
function check(
  { seed, profile, plan, json, trace, view, edn, history, report, shrinkSeconds }: Arguments,
  given: readonly string[],
): void {
  const idle = given.find((name) => (seed === null ? forOneSeed : forManySeeds).includes(name));
  if (idle !== undefined)
    throw new RangeError(
      seed === null ? `--${idle} needs --seed` : `--${idle} does not go with --seed`,
    );
  if (seed !== null && given.includes("watchdog") && report === null && shrinkSeconds === 0)
    throw new RangeError("--watchdog goes with --seed only for --shrink or --report");
  if (seed !== null) planOf({ seed, profile, plan });
  for (const path of [json === standardOutput ? null : json, trace, view, edn, history])
    if (path !== null) checkFile(path);
  if (report !== null) checkDirectory(resolve(report));
}

/** Leaves the file as it was, or was not. */
function checkFile(path: string): void {
  const wasThere = existsSync(path);
  closeSync(openSync(path, "a"));
  if (!wasThere) rmSync(path);
}

/** It is made when there is something to report. */
function checkDirectory(path: string): void {
  if (!existsSync(path) && dirname(path) !== path) return checkDirectory(dirname(path));
  if (!statSync(path).isDirectory())
    throw new RangeError(`--report takes a directory, and ${path} is none`);
  accessSync(path, constants.W_OK);
}

/** `parseArgs` knows no option whose value may be left out. */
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
  throw new RangeError("--plan takes a JSON object, as a failed run prints it");
}
