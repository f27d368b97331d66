import type { NodeOptions } from "@octopii/core";
import type { ChangeKind, FaultKind } from "./kinds.js";

/** Options that are the same on every node of a run. */
export type NodeTuning = Pick<
  NodeOptions,
  | "tickMs"
  | "electionTicks"
  | "heartbeatTicks"
  | "logSegmentBytes"
  | "maxCacheBytes"
  | "maxAppendBytes"
  | "maxApplyBytes"
  | "maxInflightMessages"
  | "maxEagerAppends"
  | "preVote"
  | "leaseReads"
  | "maxClockDrift"
  | "snapshotEntries"
  | "snapshotBytes"
  | "tailEntries"
  | "snapshotBytesPerSecond"
>;

/**
 * What of a run is done, by the numbers that the run itself gives its faults, its operator's acts and its clients' operations; the others are
 * left out. Null: all of them. That is how a failure is shrunk.
 */
export interface Kept {
  readonly faults: readonly number[] | null;
  readonly changes: readonly number[] | null;
  readonly operations: readonly number[] | null;
}

/** Whether what has this number is done. */
export const isKept = (numbers: readonly number[] | null, number: number): boolean =>
  numbers?.includes(number) ?? true;

/** All that is decided before a run begins: plain data, so that a run can be written down, changed and repeated. */
export interface ClusterPlan {
  /** Founders. */
  readonly nodes: number;
  /** Machines that are there besides, and may join. */
  readonly spares: number;
  /** So many of them are made learners as soon as there is a leader. */
  readonly learners: number;
  readonly clients: number;
  /** So many of them are programs on machines of their own, that speak to the cluster over the network. */
  readonly remoteClients: number;
  /** A client asks for up to so many operations at once, which nodes then forward, write and answer together. */
  readonly maxBurst: number;
  readonly keys: number;
  /** What values are filled up with, so that snapshots and logs have some size. */
  readonly valueBytes: number;
  readonly operations: number;
  readonly faults: readonly FaultKind[];
  readonly meanMsBetweenFaults: number;
  readonly changes: readonly ChangeKind[];
  readonly meanMsBetweenChanges: number;
  /** How often a member sends another one a file; 0 for never. */
  readonly meanMsBetweenShipments: number;
  readonly lossPerMillion: number;
  readonly duplicatePerMillion: number;
  readonly meanDelayMs: number;
  readonly streamWindowBytes: number;
  /** How long a flush takes on average: the longer, the more happens while one is under way. */
  readonly flushMs: number;
  /** By how much a clock may gain or lose against the world, in parts per million. */
  readonly maxClockSkew: number;
  /** Ticks that nodes wait on top of their election timeout; each draws one of these. */
  readonly electionDelays: readonly number[];
  /** Whether the cluster must first get along without those that are not needed for a quorum. True unless it is given. */
  readonly coreFirst: boolean;
  /** Whether members that have lost their logs are replaced by new ones. */
  readonly repairs: boolean;
  readonly tuning: NodeTuning;
  /** Each node changes some of the tuning for itself, as clusters are in the middle of a roll-out. */
  readonly mixed: boolean;
  readonly keep: Kept;
}

/** Without what goes wrong all the time, between the faults. */
export const faultless: Partial<ClusterPlan> = {
  lossPerMillion: 0,
  duplicatePerMillion: 0,
  maxClockSkew: 0,
};
