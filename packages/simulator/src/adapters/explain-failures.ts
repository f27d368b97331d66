import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterPlan } from "../plan/plan.js";
import { planOf } from "../run/cluster-run.js";
import type { ClusterRunResult } from "../run/options.js";
import { sizeOf } from "../run/size.js";
import { type Attempt, differences, shrink } from "../runner/shrink.js";
import type { SeedFailure } from "../runner/summary.js";
import { type Arguments, commandName } from "./arguments.js";
import { describeOrigin, originOf } from "./origin.js";
import { SeedThread } from "./seed-thread.js";

/** So many failures are made smaller; the others are only named. */
const maxShrunk = 3;
/** So many runs are tried for each. */
const maxAttempts = 1_000;

/** One run that fails: what it says, and what repeats it. */
interface Case {
  readonly message: string;
  readonly replay: string;
  /** What takes the place of what the seed draws. */
  readonly plan: Partial<ClusterPlan>;
  readonly configuration: ClusterPlan;
}

/** Says of each failure by which code and configuration it came about and how to repeat it, and makes the first ones smaller. */
export async function explainFailures(
  failures: readonly SeedFailure[],
  options: Arguments,
  program: URL,
): Promise<void> {
  if (failures.length === 0) return;
  const { profile, report } = options;
  const origin = originOf(program);
  let left = options.shrinkSeconds === 0 ? 0 : maxShrunk;
  for (const failure of failures) {
    const { seed, oracle, message } = failure;
    const original = caseOf(seed, profile, options.plan, message);
    // What the runner says of a run from outside, no single run says again.
    const isFromOutside = oracle === "watchdog" || oracle === "determinism";
    say(`seed ${seed} failed: ${isFromOutside ? `${oracle}: ` : ""}${message}`);
    say(`  code: ${describeOrigin(origin)}`);
    say(`  configuration: ${JSON.stringify(original.configuration)}`);
    say(`  replay: ${original.replay}`);
    const shrunk =
      !isFromOutside && left-- > 0 ? await shrinkSeed(failure, original, options, program) : null;
    if (report === null) continue;
    mkdirSync(report, { recursive: true });
    // A seed may fail in both ways.
    const name = join(report, isFromOutside ? `seed-${seed}-${oracle}` : `seed-${seed}`);
    writeFileSync(
      `${name}.json`,
      `${JSON.stringify({ seed, profile, oracle, ...origin, ...original, shrunk }, null, 2)}\n`,
    );
    say(`  report: ${name}.json`);
    if (oracle !== "watchdog") await writeTrace(name, seed, shrunk ?? original, options, program);
  }
}

function say(line: string): void {
  process.stderr.write(`${line}\n`);
}

function caseOf(seed: number, profile: string, plan: Partial<ClusterPlan>, message: string): Case {
  const given = Object.keys(plan).length === 0 ? "" : ` --plan '${JSON.stringify(plan)}'`;
  const replay = `${commandName} --seed ${seed} --profile ${profile}${given}`;
  return { message, replay, plan, configuration: planOf({ seed, profile, plan }) };
}

async function shrinkSeed(
  failure: SeedFailure,
  original: Case,
  options: Arguments,
  program: URL,
): Promise<Case | null> {
  const { seed } = failure;
  const { profile, shrinkSeconds, seedLimitMs } = options;
  const end = performance.now() + shrinkSeconds * 1000;
  const results = new WeakMap<ClusterPlan, ClusterRunResult>();
  let thread = new SeedThread(program, seedLimitMs);
  const attempt: Attempt = async (plan) => {
    const result = await thread.run({ seed, profile, plan });
    if (typeof result !== "string") {
      results.set(plan, result);
      return result;
    }
    await thread.stop();
    thread = new SeedThread(program, seedLimitMs);
    return null;
  };
  const limits = { attempts: maxAttempts, isOver: () => performance.now() > end };
  const shrunk = await shrink(original.configuration, failure, attempt, limits).finally(
    () => void thread.stop(),
  );
  const result = shrunk === null ? undefined : results.get(shrunk.plan);
  if (shrunk === null || !result?.failure) return null;
  // What was given stays, though the seed draws the same: left out, it might give way to the rest.
  const given = Object.entries(shrunk.plan).filter(([name]) => name in original.plan);
  const named = {
    ...Object.fromEntries(given),
    ...differences(shrunk.plan, planOf({ seed, profile })),
  };
  const plan = "tuning" in named ? { ...named, mixed: shrunk.plan.mixed } : named;
  const smallest = caseOf(seed, profile, plan, result.failure.message);
  say(`  shrunk: ${describe(result)} (${shrunk.attempts} runs tried)`);
  say(`  it says: ${smallest.message.split("\n", 1)[0]}`);
  say(`  replay: ${smallest.replay}`);
  return smallest;
}

function describe(result: ClusterRunResult): string {
  const what = Object.entries({ ...result.faults, ...result.changes }).map(
    ([kind, count]) => `${count} ${kind}`,
  );
  return `${sizeOf(result)}, ${what.length === 0 ? "no faults" : what.join(", ")}, ${result.events} events`;
}

async function writeTrace(
  name: string,
  seed: number,
  { plan }: Case,
  { profile, seedLimitMs }: Arguments,
  program: URL,
): Promise<void> {
  const thread = new SeedThread(program, seedLimitMs);
  const outcome = await thread.run({
    seed,
    profile,
    plan,
    trace: `${name}.ndjson`,
    view: `${name}.html`,
    edn: `${name}.edn`,
  });
  say(typeof outcome === "string" ? `  no trace of it: ${outcome}` : `  page: ${name}.html`);
  await thread.stop();
}
