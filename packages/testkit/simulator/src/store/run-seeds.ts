import {
  aFunction,
  anObject,
  checkArgument,
  checkOptions,
  defineErrorGuard,
  integer,
  isObject,
  type Rule,
  rule,
  sleep,
} from "@octopii/common";
import { CoreError } from "@octopii/core";
import { isStoreError, type StoreDefinition } from "@octopii/store";
import { createRandom } from "@octopii/testing";
import { getStack, OracleViolation } from "../oracles/violation.ts";
import { drawPlan } from "../plan/draw.ts";
import type { Profile } from "../plan/profile.ts";
import { runService } from "../run/cluster-run.ts";
import type { ClusterRunResult } from "../run/options.ts";
import type { SimulateStoreOptions } from "./options.ts";
import { createStoreService, type StoreScenario } from "./store-service.ts";

/** Matches by name, so that a store without locks need not install `@octopii/coordination`. */
const isCoordinationError = defineErrorGuard("CoordinationError");

/** Accepts a store's definition. */
export const aStore: Rule = rule(
  "the result of defineStore()",
  (it) => isObject(it) && Array.isArray(it.onElected),
);

/**
 * Validates the options, and calls `run` for each of their seeds.
 * @param otherRules - For the options that `simulateStore` does not have.
 * @param describeSeed - Returns what the error says after the number of the seed.
 */
export async function runSeeds(
  call: string,
  options: Pick<SimulateStoreOptions<never>, "seed" | "seeds"> & { readonly workload: unknown },
  otherRules: Record<string, Rule>,
  run: (seed: number) => Promise<ClusterRunResult>,
  describeSeed: (seed: number) => string = () => "",
): Promise<ClusterRunResult[]> {
  checkArgument(call, "options", options, anObject);
  checkArgument(call, "options.workload", options.workload, aFunction);
  checkOptions(call, options, {
    workload: aFunction,
    ...otherRules,
    invariant: aFunction,
    finalCheck: aFunction,
    timeJumpMs: integer(1),
    seed: rule("an integer", Number.isSafeInteger),
    seeds: integer(1),
    plan: anObject,
  });
  const { seed: first = 1, seeds = options.seed === undefined ? 5 : 1 } = options;
  const results: ClusterRunResult[] = [];
  for (let seed = first; seed < first + seeds; seed++) {
    const result = await run(seed);
    results.push(result);
    if (result.failure === null) continue;
    const { message } = result.failure;
    const replay = `To replay this run, pass { seed: ${seed} } to ${call}.`;
    throw new Error(`Seed ${seed}${describeSeed(seed)} failed: ${message}\n${replay}`, {
      cause: result,
    });
  }
  return results;
}

/**
 * Runs one seed with the user's workload and checks.
 * @param scenario - The code of the nodes, and further checks.
 */
export function runSeed<D extends StoreDefinition>(
  seed: number,
  profile: Profile,
  { workload, invariant, finalCheck, timeJumpMs, plan = {} }: SimulateStoreOptions<D>,
  scenario: Omit<StoreScenario<D, number, null>, "workload" | "call" | "checkState">,
): Promise<ClusterRunResult> {
  const service = createStoreService<D, number, null>({
    ...scenario,
    workload: { next: ({ number }) => number },
    call: async (store, number) => {
      const { time } = store;
      const random = createRandom(`${seed}/operation ${number}`);
      try {
        await workload(store, {
          ...time,
          random,
          number,
          sleep: (ms) => sleep(time.scheduler, ms),
        });
      } catch (error) {
        // Faults make locks time out and leases end.
        if (isCoordinationError(error)) throw new CoreError("OCTOPII_UNAVAILABLE", error.message);
        throw error;
      }
      return null;
    },
    checkState: (db) => {
      const problem = findProblem(invariant, { db }, isIndexNotReady);
      if (problem !== null) throw new OracleViolation("invariant", problem);
    },
    checkFinalState: (db, rows) => {
      scenario.checkFinalState?.(db, rows);
      const problem = findProblem(finalCheck, { db });
      if (problem !== null) throw new OracleViolation("final check", problem);
    },
  });
  const drawn = drawPlan(seed, profile, plan);
  // Wrong wall clocks can put the store time so far ahead that a jump would not move it.
  const faults = drawn.faults.filter(
    (kind) => timeJumpMs === undefined || (kind !== "wallStep" && kind !== "wrongClock"),
  );
  return runService(
    { seed, profile: profile.name },
    { ...drawn, faults },
    { ...service, timeJumpMs },
  );
}

/** The entries before the first leader's declaration have no indexes, and no rows. */
const isIndexNotReady = (error: unknown): boolean =>
  isStoreError(error, "OCTOPII_STORE_INDEX_NOT_READY");

function findProblem<C>(
  invariant: ((context: C) => unknown) | undefined,
  context: C,
  isExpected?: (error: unknown) => boolean,
) {
  try {
    const result = invariant?.(context);
    if (!(result instanceof Promise)) return result === false ? "it returned false" : null;
    result.catch(() => undefined);
    return "it returned a promise, but must be synchronous";
  } catch (error) {
    if (isExpected?.(error)) return null;
    // The frames from this function on are the simulator's, and would bury the changed rows.
    return `it threw ${getStack(error).replace(/\n +at findProblem .*/s, "")}`;
  }
}
