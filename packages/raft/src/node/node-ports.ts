import type { Clock, Logger, Metrics, NodeId, Random, Scheduler } from "@octopii/interfaces";
import { systemClock, systemRandom, systemScheduler } from "@octopii/system";
import type { Configuration } from "../configuration/index.js";
import type { LogStorage, PeerNetwork, SnapshotStorage, StateMachine } from "../ports.js";
import type { TraceEvent } from "../trace.js";
import type { Entry, GroupId, SnapshotMetadata } from "../types.js";

/** The world around a {@link RaftNode}. */
export interface RaftNodeDependencies<Result> {
  readonly storage: LogStorage;
  /** Where snapshots are kept. Without it the log is never compacted, and no follower can be sent a snapshot. */
  readonly snapshots?: SnapshotStorage;
  readonly network: PeerNetwork;
  readonly stateMachine: StateMachine<Result>;
  /** Default: the system's, like that of `scheduler` and `random`. Tests and simulations bring their own, all three together. */
  readonly clock?: Clock;
  readonly scheduler?: Scheduler;
  /** Election timeouts, and names for calls that cross the network. Nothing that must be secret. */
  readonly random?: Random;
  /** Default: silence. */
  readonly logger?: Logger;
  /** Where the node keeps its figures, labelled with `node` and `group`. Default: nowhere. */
  readonly metrics?: Metrics;
}

/** {@link RaftNodeDependencies} with the system's in place of what was left out. */
export type CompletePorts<Result> = RaftNodeDependencies<Result> &
  Required<Pick<RaftNodeDependencies<Result>, "clock" | "scheduler" | "random">>;

export function completePorts<Result>(ports: RaftNodeDependencies<Result>): CompletePorts<Result> {
  const { clock = systemClock, scheduler = systemScheduler, random = systemRandom } = ports;
  return { ...ports, clock, scheduler, random };
}

/** Who a {@link RaftNode} is. */
export interface RaftNodeIdentity {
  readonly id: NodeId;
  /** Default 0. */
  readonly group?: GroupId;
  /**
   * The members at the time the group was founded; all founders must be given the same. Empty for a node that is added later: it learns the
   * members from the log or from a snapshot. What storage holds goes before this. A node that begins so, with empty storage, has no vote before it has
   * caught up with what was committed when a leader first spoke to it: it may have been a voter under the same id before, and have forgotten what it
   * promised. So have it learn first, as `addVoter` does: were it given a vote unheard, and the leader lost, it could not help to elect another.
   */
  readonly configuration: Configuration;
}

/** What a node tells its owner. Called synchronously; must not throw. */
export type RaftNodeEvent =
  | TraceEvent
  /** A peer's network handed over what is no message at all. */
  | { readonly type: "invalidMessage"; readonly from: NodeId }
  /** The state machine has applied these, in order. */
  | { readonly type: "applied"; readonly entries: readonly Entry[] }
  /** The state machine holds this snapshot in the place of what it held. */
  | { readonly type: "restored"; readonly snapshot: SnapshotMetadata }
  /** A snapshot of the state machine could not be taken. The log grows until one can. */
  | { readonly type: "snapshotFailed"; readonly error: unknown }
  | { readonly type: "stopped"; readonly error: unknown };
