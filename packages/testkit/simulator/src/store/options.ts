import type { Clock, Scheduler } from "@octopii/interfaces";
import type { ReadonlyDatabase, Store, StoreDefinition, TypesOf } from "@octopii/store";
import type { ClusterPlan } from "../plan/plan.ts";
import type { GeneratorContext } from "../service/service.ts";

/** The second argument of a store's workload. Its time is that of the node or client. */
export interface StoreWorkloadContext extends GeneratorContext {
  /** Pass it and `scheduler` to `createCoordinator()`. */
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** Waits in virtual time. It never resolves if the process dies first. */
  readonly sleep: (delayMs: number) => Promise<void>;
}

/** Options of `simulateStore`. */
export interface SimulateStoreOptions<D extends StoreDefinition> {
  /**
   * Runs one operation on a node or a remote client, and awaits only the store, a coordinator and
   * `sleep`. Rejections and errors caused by faults need no handling. Any other error fails the
   * run. After 2.5 virtual seconds the operation continues, but its outcome is ignored.
   */
  readonly workload: (store: Store<D>, context: StoreWorkloadContext) => Promise<unknown>;
  /**
   * Checks the tables of each replica after each log entry, including while they are still empty.
   * It must be synchronous, and fails by returning false or throwing. `db` has expired rows until
   * the leader deletes them. A call that reads an index before it is ready is skipped.
   */
  readonly invariant?: (context: {
    readonly db: ReadonlyDatabase<TypesOf<D>["tables"]>;
  }) => unknown;
  /** Like `invariant`, but runs once on each replica, after the cluster has healed. */
  readonly finalCheck?: SimulateStoreOptions<D>["invariant"];
  /**
   * Moves the wall clocks of all nodes forward by this much, halfway through the operations and
   * again after the last one. Timers and expiry then catch up before `finalCheck`. Choose a minute
   * more than the longest delay or TTL. Default: no jump.
   */
  readonly timeJumpMs?: number;
  /** The first seed. Default: 1. */
  readonly seed?: number;
  /** The number of consecutive seeds to run. Default: 1 if `seed` is given, otherwise 5. */
  readonly seeds?: number;
  /** Overrides values of each seed's plan, such as `nodes`, `operations` and `faults`. */
  readonly plan?: Partial<ClusterPlan>;
}
