import type { NodeId } from "@octopii/interfaces";
import type { RaftNodeEvent } from "@octopii/raft";
import type { Halt } from "./state-machine.js";

/**
 * Every internal event of a node's Raft group, in order, for traces and tests. `stopped` occurs
 * once, if a storage or Raft failure stops the node; its `error` is the cause.
 */
export type NodeEvent = RaftNodeEvent | ReplicaHalted | AlarmChanged;

/** The state machine threw an error other than a rejection. No entry from `index` on is applied. */
export interface ReplicaHalted extends Halt {
  readonly type: "halted";
  readonly error: unknown;
}

/** An alarm was raised or updated, or it was cleared (`isActive` is false). */
export interface AlarmChanged {
  readonly type: "alarm";
  readonly alarm: Alarm;
  readonly isActive: boolean;
}

/**
 * A condition that needs an operator. A node has at most one alarm of each `type`. More types may
 * be added.
 */
export type Alarm =
  | LogDivergedAlarm
  | StateDamagedAlarm
  | StateDivergedAlarm
  | DigestFailedAlarm
  | ReplicaAlarm
  | SpaceAlarm
  | MemoryAlarm
  | OverloadAlarm
  | BackupAlarm
  | StoreAlarm
  | TimeAlarm;

/** This node's committed log contradicts the leader's. */
export interface LogDivergedAlarm {
  readonly type: "logDiverged";
  /** The cause and the remedy. */
  readonly message: string;
  /** This node's commit index. The logs conflict at or before it. */
  readonly index: number;
}

/**
 * This node's state is damaged or differs from the majority's, so the node serves no calls. Clears
 * when the node has rebuilt the state. Only a state machine with `integrity` raises it.
 */
export interface StateDamagedAlarm {
  readonly type: "stateDamaged";
  /** The cause and the remedy. */
  readonly message: string;
}

/** Replicas applied the same commands, but their results or digests differ. */
export interface StateDivergedAlarm {
  readonly type: "stateDiverged";
  /** The cause and the remedy. */
  readonly message: string;
  /** The first index of the range in which the replicas began to differ. */
  readonly fromIndex: number;
  /** The last index of that range. */
  readonly toIndex: number;
  /** The members that differ from this node. */
  readonly differingNodes: readonly NodeId[];
  /**
   * The members that this node knows to differ from a majority of the voters, possibly itself.
   * Empty while no majority is known to agree.
   */
  readonly minorityNodes: readonly NodeId[];
}

/**
 * This node cannot do all of a leader's work, and hands the leadership to a voter that can.
 * - `halted`: see `status().halted`. Clears when the state machine resumes.
 * - `snapshotSlow`: commands have waited a second for a capture. Clears when it ends.
 * - `snapshotFailed`, `logUnreadable`: taking a snapshot, or reading entries for a follower,
 *   failed. The node retries every 30 seconds, and a success clears the alarm.
 */
export interface ReplicaAlarm {
  readonly type: "halted" | "snapshotSlow" | "snapshotFailed" | "logUnreadable";
  /** The cause and the remedy. */
  readonly message: string;
}

/** The state machine's `digest()` threw or returned an invalid value. Clears when it succeeds. */
export interface DigestFailedAlarm {
  readonly type: "digestFailed";
  /** The cause and the remedy. */
  readonly message: string;
}

/**
 * Commands that grow the data fail with `NO_SPACE`. `quotaExceeded`: the data has reached
 * `maxDataBytes`. `diskLow`: this node's file system has less than `minFreeBytes` left, or few
 * inodes. Both clear within about a second after the cause has ended. `status().disk` has the
 * figures.
 */
export interface SpaceAlarm {
  readonly type: "quotaExceeded" | "diskLow";
  /** The cause and the remedy. */
  readonly message: string;
}

/**
 * The data is held in memory, and the process uses over 75% of its heap limit or of its container's
 * or machine's memory. No command is rejected. Clears after a minute below that. Only a state
 * machine with `getDataBytes()` and without `persistence` raises it.
 */
export interface MemoryAlarm {
  readonly type: "memoryLow";
  /** The cause and the remedy. */
  readonly message: string;
}

/**
 * Calls have been queuing up on this node for a second, and it refuses the excess with `BUSY`.
 * Clears two to three seconds after the last late call. Only a store raises it.
 */
export interface OverloadAlarm {
  readonly type: "overloaded";
  /** The cause and the remedy. */
  readonly message: string;
}

/**
 * `clockSkew`: this node's wall clock differs from `Node.clusterTime` by more than 5 seconds.
 * `timeAhead`: a store's time is that far ahead of it; see `resetTime`. Both clear within about a
 * second after the difference has fallen to half of that.
 */
export interface TimeAlarm {
  readonly type: "clockSkew" | "timeAhead";
  /** The cause and the remedy. */
  readonly message: string;
}

/**
 * The continuous backup fails, is more than 10 seconds and twice `maxLagMs` behind, or has a
 * destination that this cluster does not own. Writes continue. Clears when it has caught up.
 */
export interface BackupAlarm {
  readonly type: "backupLate";
  /** The cause and the remedy. */
  readonly message: string;
}

/** A store's jobs, indexes or deploy need an operator. Clears 10 seconds after the cause ends. */
export interface StoreAlarm {
  readonly type: "jobsFailing" | "jobsOverdue" | "indexFailed" | "deployStuck";
  /** The cause and the remedy. */
  readonly message: string;
}
