import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterPlan } from "../../packages/testkit/simulator/src/plan/plan.ts";
import {
  type Attempt,
  differences,
  shrink,
} from "../../packages/testkit/simulator/src/plan/shrink.ts";
import type { ClusterRunResult } from "../../packages/testkit/simulator/src/run/options.ts";
import { describeSize } from "../../packages/testkit/simulator/src/run/options.ts";
import type { Arguments } from "./arguments.ts";
import { chooseProfile } from "./choose-profile.ts";
import { getCommit } from "./commit.ts";
import { hasHistory } from "./profiles.ts";
import { createPlan } from "./run-cluster.ts";
import { SeedThread } from "./seed-thread.ts";
import type { SeedFailure } from "./summary.ts";

/** Only the first failures are shrunk. */
const maxShrunk = 3;
/** Maximum number of runs for shrinking one failure. */
const maxAttempts = 1_000;

/** A failing run and the command that replays it. */
interface Case {
  readonly message: string;
  readonly replay: string;
  /** Overrides of the seed's plan. */
  readonly plan: Partial<ClusterPlan>;
  readonly configuration: ClusterPlan;
}

/**
 * Prints the code version, configuration and replay command of each failure, shrinks the first
 * ones, and writes the `--report` files.
 */
export async function explainFailures(
  failures: readonly SeedFailure[],
  options: Arguments,
  program: URL,
): Promise<void> {
  if (failures.length === 0) return;
  const { report } = options;
  const origin = { commit: getCommit(process.cwd()), node: process.version };
  let left = options.shrinkSeconds === 0 ? 0 : maxShrunk;
  for (const failure of failures) {
    const { seed, oracle, message } = failure;
    const profile = chooseProfile(options.profile, seed);
    const seedOptions = { ...options, profile };
    const original = createCase(seed, profile, options.plan, message);
    // The runner detects these failures from outside the run, so they cannot be shrunk.
    const isFromOutside = oracle === "watchdog" || oracle === "determinism";
    printLine(`seed ${seed} failed: ${isFromOutside ? `${oracle}: ` : ""}${message}`);
    printLine(`  code: commit ${origin.commit}, Node.js ${origin.node}`);
    printLine(`  configuration: ${JSON.stringify(original.configuration)}`);
    printLine(`  replay: ${original.replay}`);
    const shrunk =
      !isFromOutside && left-- > 0
        ? await shrinkSeed(failure, original, seedOptions, program)
        : null;
    if (report === null) continue;
    mkdirSync(report, { recursive: true });
    // A seed can fail both inside and outside the run.
    const name = join(report, isFromOutside ? `seed-${seed}-${oracle}` : `seed-${seed}`);
    writeFileSync(
      `${name}.json`,
      `${JSON.stringify({ seed, profile, oracle, ...origin, ...original, shrunk }, null, 2)}\n`,
    );
    printLine(`  report: ${name}.json`);
    if (oracle !== "watchdog")
      await writeTrace(name, seed, shrunk ?? original, seedOptions, program);
  }
}

function printLine(line: string): void {
  process.stderr.write(`${line}\n`);
}

function createCase(
  seed: number,
  profile: string,
  plan: Partial<ClusterPlan>,
  message: string,
): Case {
  const json = JSON.stringify(plan);
  // cmd.exe has no single quotes.
  const quoted = process.platform === "win32" ? JSON.stringify(json) : `'${json}'`;
  const given = Object.keys(plan).length === 0 ? "" : ` --plan ${quoted}`;
  const replay = `pnpm sim --seed ${seed} --profile ${profile}${given}`;
  return { message, replay, plan, configuration: createPlan({ seed, profile, plan }) };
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
  const thread = new SeedThread(program, seedLimitMs);
  const attempt: Attempt = async (plan) => {
    const result = await thread.run({ seed, profile, plan });
    if (typeof result === "string") return null;
    results.set(plan, result);
    return result;
  };
  const limits = { attempts: maxAttempts, isOver: () => performance.now() > end };
  const shrunk = await shrink(original.configuration, failure, attempt, limits).finally(
    () => void thread.stop(),
  );
  const result = shrunk === null ? undefined : results.get(shrunk.plan);
  if (shrunk === null || !result?.failure) return null;
  // Keep every value that the user gave, even if the seed draws the same one. Otherwise the other
  // overrides could change it.
  const given = Object.entries(shrunk.plan).filter(([name]) => name in original.plan);
  const named = {
    ...Object.fromEntries(given),
    ...differences(shrunk.plan, createPlan({ seed, profile })),
  };
  const plan = "tuning" in named ? { ...named, mixed: shrunk.plan.mixed } : named;
  const smallest = createCase(seed, profile, plan, result.failure.message);
  printLine(`  shrunk: ${describe(result)} (${shrunk.attempts} runs tried)`);
  printLine(`  failure: ${smallest.message.split("\n", 1)[0]}`);
  printLine(`  replay: ${smallest.replay}`);
  return smallest;
}

function describe(result: ClusterRunResult): string {
  const what = Object.entries({ ...result.faults, ...result.changes }).map(
    ([kind, count]) => `${count} ${kind}`,
  );
  return `${describeSize(result)}, ${what.length === 0 ? "no faults" : what.join(", ")}, ${result.events} events`;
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
    history: hasHistory(profile) ? `${name}.history.json` : null,
  });
  printLine(
    typeof outcome === "string" ? `  no trace written: ${outcome}` : `  page: ${name}.html`,
  );
  await thread.stop();
}
