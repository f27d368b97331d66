import { aFunction, anObject, checkArgument, checkOptions, integer, rule } from "@octopii/common";
import type { ReadonlyDatabase, Store, StoreDefinition, TypesOf } from "@octopii/store";
import { createRandom } from "@octopii/testing";
import { getStack, OracleViolation } from "./oracles/violation.js";
import type { ClusterPlan } from "./plan/plan.js";
import { createPlan, runService } from "./run/cluster-run.js";
import type { ClusterRunResult } from "./run/options.js";
import type { GeneratorContext } from "./service/service.js";
import { createStoreService } from "./store/store-service.js";

/** Options of {@link simulateStore}. */
export interface SimulateStoreOptions<D extends StoreDefinition> {
  /**
   * Runs one operation on a node or a remote client, and awaits nothing else. Rejections and
   * errors caused by faults need no handling. Any other error fails the run.
   */
  readonly workload: (
    store: Pick<Store<D>, "commands" | "queries">,
    context: GeneratorContext,
  ) => Promise<unknown>;
  /**
   * Checks the tables of each replica after each log entry, including while they are still empty.
   * It must be synchronous, and fails by returning false or throwing.
   */
  readonly invariant?: (context: {
    readonly db: ReadonlyDatabase<TypesOf<D>["tables"]>;
  }) => unknown;
  /** The first seed. Default: 1. */
  readonly seed?: number;
  /** The number of consecutive seeds to run. Default: 1 if `seed` is given, otherwise 5. */
  readonly seeds?: number;
  /** Overrides values of each seed's plan, such as `nodes`, `operations` and `faults`. */
  readonly plan?: Partial<ClusterPlan>;
}

/**
 * Runs a cluster of a store in one process and in virtual time, under the faults that each seed
 * chooses. Checks the invariant, that replicas have equal rows, and that the healed cluster serves
 * clients. A seed gives the same run if handlers use only the context's `now` and `random()`.
 * @returns the statistics of each run.
 * @throws {Error} at the first failed check, with the seed and the rows that differ. Its `cause` is
 *   the result of that run.
 */
export async function simulateStore<D extends StoreDefinition>(
  definition: D,
  options: SimulateStoreOptions<D>,
): Promise<ClusterRunResult[]> {
  const aStore = rule("the result of defineStore()", (it) => Array.isArray(Object(it).onElected));
  checkArgument("simulateStore()", "definition", definition, aStore);
  checkArgument("simulateStore()", "options", options, anObject);
  checkArgument("simulateStore()", "options.workload", options.workload, aFunction);
  checkOptions("simulateStore()", options, {
    workload: aFunction,
    invariant: aFunction,
    seed: rule("an integer", Number.isSafeInteger),
    seeds: integer(1),
    plan: anObject,
  });
  const { seed: first = 1, seeds = options.seed === undefined ? 5 : 1 } = options;
  const results: ClusterRunResult[] = [];
  for (let seed = first; seed < first + seeds; seed++) {
    const result = await runSeed(definition, options, seed);
    results.push(result);
    if (result.failure === null) continue;
    const { oracle, message } = result.failure;
    const replay = `To replay this run, pass { seed: ${seed} } to simulateStore().`;
    const problem = message.startsWith(`${oracle}: `) ? message : `${oracle}: ${message}`;
    throw new Error(`Seed ${seed} failed: ${problem}\n${replay}`, { cause: result });
  }
  return results;
}

function runSeed<D extends StoreDefinition>(
  definition: D,
  { workload, invariant, plan = {} }: SimulateStoreOptions<D>,
  seed: number,
): Promise<ClusterRunResult> {
  const service = createStoreService<D, number, null>({
    definition,
    workload: { next: ({ number }) => number },
    call: async (store, number) => {
      await workload(store, { random: createRandom(`${seed}/operation ${number}`), number });
      return null;
    },
    checkState: (db) => {
      const problem = findProblem(invariant, { db });
      if (problem !== null) throw new OracleViolation("invariant", problem);
    },
  });
  return runService(
    { seed, profile: "store" },
    createPlan({ seed, profile: "store", plan }),
    service,
  );
}

function findProblem<C>(invariant: ((context: C) => unknown) | undefined, context: C) {
  try {
    const result = invariant?.(context);
    if (!(result instanceof Promise)) return result === false ? "it returned false" : null;
    result.catch(() => undefined);
    return "it returned a promise, but must be synchronous";
  } catch (error) {
    // The frames from this function on are the simulator's, and would bury the changed rows.
    return `it threw ${getStack(error).replace(/\n +at findProblem .*/s, "")}`;
  }
}
