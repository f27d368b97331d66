import type { RaftNodeEvent } from "@octopii/raft";
import type { Alarm } from "./alarm.js";
import type { Halt } from "./halt.js";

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
