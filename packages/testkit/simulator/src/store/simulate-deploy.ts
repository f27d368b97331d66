import { aFunction, checkArgument, rule } from "@octopii/common";
import type { Store, StoreDefinition } from "@octopii/store";
import { listStages, listStrategies, Rollout, type Strategy } from "../cluster/rollout.ts";
import { deployProfile } from "../plan/profile.ts";
import type { ClusterRunResult } from "../run/options.ts";
import { findDeployWork, IndexChecker, isDeclared } from "./deploy-checks.ts";
import { HarmChecker } from "./harm-checker.ts";
import type { SimulateStoreOptions } from "./options.ts";
import { aStore, runSeed, runSeeds } from "./run-seeds.ts";

/**
 * Options of {@link simulateDeploy}. `invariant` and `finalCheck` get the tables of the replica's
 * own code, and the rows may be in either format.
 */
export interface SimulateDeployOptions<
  Before extends StoreDefinition,
  After extends StoreDefinition,
> extends Omit<SimulateStoreOptions<Before | After>, "workload"> {
  /** Runs one operation of the old application, as in `simulateStore`. */
  readonly workload: SimulateStoreOptions<Before>["workload"];
  /** Runs one operation on a node that has the new code. Default: `workload`. */
  readonly newWorkload?: SimulateStoreOptions<After>["workload"];
}

const descriptions: Record<Strategy, string> = {
  full: "a full rollout",
  canary: "a canary, then a full rollout",
  canaryRollback: "a canary that is rolled back",
  rollback: "a full rollout that is rolled back",
};

/**
 * Like `simulateStore`, and restarts the nodes one at a time from `before` to `after`. Four
 * consecutive seeds cover a full rollout, a canary, and a rollback of each. A deploy that raises
 * `version` is not rolled back. If `after` has no `release`, it counts as the next one.
 *
 * A run also fails if the old code erases a field of the new code, a unique index has duplicates,
 * or the new code rejects a stored row or the input of a pending job or timer.
 *
 * It fails too if an index or a migration does not finish. The check for erased fields skips those
 * in arrays, and names with anything but letters and `_`.
 * @returns the statistics of each run.
 * @throws {Error} at the first failed check, with the seed and its kind of rollout. Its `cause` is
 *   the result of that run.
 */
export async function simulateDeploy<Before extends StoreDefinition, After extends StoreDefinition>(
  before: Before,
  after: After,
  options: SimulateDeployOptions<Before, After>,
): Promise<ClusterRunResult[]> {
  const call = "simulateDeploy()";
  checkArgument(call, "before", before, aStore);
  checkArgument(call, "after", after, aStore);
  const { name, version } = before;
  const aName = rule(`"${name}", as in the old code`, (it) => it === name);
  checkArgument(call, "after.name", after.name, aName);
  const aVersion = rule(`at least the old code's ${version}`, (it) => Number(it) >= version);
  checkArgument(call, "after.version", after.version, aVersion);
  const strategies = listStrategies(after.version > version);
  const getStrategy = (seed: number) => strategies.at((seed - 1) % strategies.length) as Strategy;
  // A release usually comes from the build, so a definition in a test has none.
  const next = { ...after, release: after.release || before.release + 1 };
  return runSeeds(
    call,
    options,
    { newWorkload: aFunction },
    (seed) => runDeploy(seed, getStrategy(seed), [before, next], options as never),
    (seed) => ` (${descriptions[getStrategy(seed)]})`,
  );
}

function runDeploy(
  seed: number,
  strategy: Strategy,
  [before, after]: [StoreDefinition, StoreDefinition],
  options: SimulateDeployOptions<StoreDefinition, StoreDefinition>,
): Promise<ClusterRunResult> {
  const { workload, newWorkload = workload } = options;
  const rollout = new Rollout(before, listStages(before, after, strategy));
  const [indexes, harm] = [new IndexChecker(), new HarmChecker(before, after)];
  // A client has the code that has reached all nodes, because clients are deployed last.
  const isNew = (store: Store): boolean =>
    (Reflect.get(store, "definition") ?? rollout.completed) === after;
  return runSeed(
    seed,
    // A remote client states no release, so its calls could reach older code during a rollback.
    { ...deployProfile, fixed: { ...deployProfile.fixed, remoteClients: 0 } },
    {
      ...options,
      workload: (store, context) => (isNew(store) ? newWorkload : workload)(store, context),
    },
    {
      definition: before,
      rollout,
      checkEntry: (rows, writer) => {
        indexes.check(rows, (index) => isDeclared(index, [before]) && isDeclared(index, [after]));
        harm.record(rows, writer);
      },
      findUnfinished: (_db, _node, rows) => findDeployWork(rows, rollout.completed),
      checkFinalState: (_db, rows) => harm.check(rows, rollout.completed),
    },
  );
}
