import {
  type ChangeKind,
  causesDataLoss,
  changeKinds,
  type FaultKind,
  faultKinds,
  storeFaults,
} from "./kinds.ts";
import type { ClusterPlan, PlanTuning } from "./plan.ts";

/** The ranges from which a seed draws its plan. */
export interface Profile {
  readonly name: string;
  readonly sizes: readonly number[];
  readonly faults: readonly FaultKind[];
  readonly changes: readonly ChangeKind[];
  /** Whether every seed may draw faults that destroy a member's log. Otherwise one in four may. */
  readonly alwaysAllowDataLoss: boolean;
  readonly operations: readonly [least: number, most: number];
  /** Plan values that are the same for every seed. */
  readonly fixed?: Partial<ClusterPlan>;
  /** Node options that are the same for every seed. */
  readonly tuning?: PlanTuning;
}

/** The profile of `simulate()`: 1 to 7 nodes, with all faults and admin requests. */
export const swarmProfile: Profile = {
  name: "swarm",
  sizes: [1, 3, 3, 3, 3, 3, 3, 5, 5, 7],
  faults: faultKinds,
  changes: changeKinds,
  alwaysAllowDataLoss: false,
  operations: [100, 300],
};

/** The profile of `simulateStore()`, which adds the faults that only a store can have. */
export const storeProfile: Profile = {
  ...swarmProfile,
  name: "store",
  faults: [...faultKinds, ...storeFaults],
  operations: [60, 200],
};

/**
 * The profile of `simulateDeploy()`. No member loses its log, because a member that never returns
 * would declare its old code forever. Nor must a bare quorum serve, because it may mix versions.
 */
export const deployProfile: Profile = {
  ...storeProfile,
  name: "deploys",
  sizes: [1, 3, 3, 3, 3, 3, 3, 5],
  faults: storeProfile.faults.filter((kind) => !causesDataLoss(kind)),
  operations: [100, 160],
  fixed: { coreFirst: false, meanMsBetweenFaults: 1_500, meanMsBetweenShipments: 0 },
  // Rollouts take long in virtual time, so avoid frequent heartbeats and slow snapshots.
  tuning: { tickMs: 60, electionTicks: 4, heartbeatTicks: 1, snapshotBytesPerSecond: 0 },
};
