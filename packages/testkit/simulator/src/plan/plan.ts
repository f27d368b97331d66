import type { NodeOptions } from "@octopii/core";
import type { NodeTuning } from "@octopii/core/internal";
import { type DiskConfig, diskDefaults } from "@octopii/testing";
import type { ChangeKind, FaultKind } from "./kinds.ts";

/** The node options that a plan can set, and two of Raft's internal limits. */
export type PlanTuning = Pick<
  NodeOptions & NodeTuning,
  | "tickMs"
  | "electionTicks"
  | "heartbeatTicks"
  | "logSegmentBytes"
  | "maxCacheBytes"
  | "maxAppendBytes"
  | "maxInflightMessages"
  | "preVote"
  | "autoPromote"
  | "leaseReads"
  | "maxClockDrift"
  | "snapshotThreshold"
  | "snapshotBytes"
  | "snapshotApplyMs"
  | "maxApplyMs"
  | "trailingEntries"
  | "snapshotBytesPerSecond"
> & { readonly maxApplyBytes?: number; readonly maxEagerAppends?: number };

/**
 * The faults, operator steps and client operations to execute, by their sequence numbers in the
 * run. Null keeps all of them. Shrinking uses this to omit the rest.
 */
export interface KeptSteps {
  readonly faults: readonly number[] | null;
  readonly changes: readonly number[] | null;
  readonly operations: readonly number[] | null;
}

/** Whether the step with this sequence number is executed. */
export const isKept = (numbers: readonly number[] | null, number: number): boolean =>
  numbers?.includes(number) ?? true;

/**
 * Everything that is decided before a run starts. It is plain data, so it can be saved, edited and
 * replayed.
 */
export interface ClusterPlan {
  /** Number of initial members, 1 to 9. */
  readonly nodes: number;
  /** Number of extra machines that may join. */
  readonly spares: number;
  /** Number of spares to add as learners as soon as there is a leader. */
  readonly learners: number;
  readonly clients: number;
  /** How many of the clients connect over the network. The others call a node in-process. */
  readonly remoteClients: number;
  /** Maximum number of operations that a client starts at once, which exercises batching. */
  readonly maxBurst: number;
  readonly keys: number;
  /** Padding added to each value, to enlarge logs and snapshots. */
  readonly valueBytes: number;
  readonly operations: number;
  readonly faults: readonly FaultKind[];
  readonly meanMsBetweenFaults: number;
  readonly changes: readonly ChangeKind[];
  readonly meanMsBetweenChanges: number;
  /** Mean interval between file transfers over the shipping lane. 0 disables them. */
  readonly meanMsBetweenShipments: number;
  readonly lossPerMillion: number;
  readonly duplicatePerMillion: number;
  readonly meanDelayMs: number;
  readonly streamWindowBytes: number;
  /** Mean fsync latency. Longer values allow more events while an fsync is in flight. */
  readonly meanSyncMs: number;
  /** Maximum drift of a clock from true time, in parts per million. */
  readonly maxClockSkew: number;
  /** Extra ticks added to the election timeout. Each node picks one of these values. */
  readonly electionDelays: readonly number[];
  /**
   * Whether a quorum (the "core") must make progress alone before all nodes are healed. Default:
   * true.
   */
  readonly coreFirst: boolean;
  /** Whether the operator replaces members that have lost their logs. */
  readonly repairs: boolean;
  readonly tuning: PlanTuning;
  /** Whether each node draws its own limits and election timeout, as during a rolling change. */
  readonly mixed: boolean;
  readonly keep: KeptSteps;
}

/** Disables the background faults: packet loss, duplication and clock drift. */
export const noBackgroundFaults: Partial<ClusterPlan> = {
  lossPerMillion: 0,
  duplicatePerMillion: 0,
  maxClockSkew: 0,
};

/** Returns the disk configuration for when no fault is active. */
export function getHealthyDiskConfig({ meanSyncMs }: ClusterPlan): DiskConfig {
  return { ...diskDefaults, syncLatency: { minMs: meanSyncMs / 3, meanMs: meanSyncMs } };
}
