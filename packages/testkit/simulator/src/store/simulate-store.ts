import { checkArgument } from "@octopii/common";
import type { StoreDefinition } from "@octopii/store";
import { storeProfile } from "../plan/profile.ts";
import type { ClusterRunResult } from "../run/options.ts";
import type { SimulateStoreOptions } from "./options.ts";
import { aStore, runSeed, runSeeds } from "./run-seeds.ts";

/**
 * Runs a cluster of a store in one process and in virtual time, under the faults that each seed
 * chooses. Checks the invariant, that replicas have equal rows, and that the healed cluster serves
 * clients. A seed gives the same run if handlers use only the context's `now` and `random()`.
 *
 * To take locks, pass the workload's `clock` and `scheduler` to `createCoordinator`, with a `ttlMs`
 * of a second.
 * @returns the statistics of each run.
 * @throws {Error} at the first failed check, with the seed and the rows that differ. Its `cause` is
 *   the result of that run.
 */
export async function simulateStore<D extends StoreDefinition>(
  definition: D,
  options: SimulateStoreOptions<D>,
): Promise<ClusterRunResult[]> {
  checkArgument("simulateStore()", "definition", definition, aStore);
  return runSeeds("simulateStore()", options, {}, (seed) =>
    runSeed(seed, storeProfile, options, { definition }),
  );
}
