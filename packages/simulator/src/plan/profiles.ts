import {
  type ChangeKind,
  changeKinds,
  dataLossFaults,
  type FaultKind,
  faultKinds,
  nonMembershipChanges,
  operatorFaults,
  repairableFaults,
  storeFaults,
  targetedFaults,
} from "./kinds.js";
import { type ClusterPlan, noBackgroundFaults, type PlanTuning } from "./plan.js";

/** The ranges from which a seed draws its plan. */
export interface Profile {
  readonly name: string;
  /** One line for `--help`. */
  readonly summary: string;
  /** The service to run. Default: `keyValue`, the key-value state machine of core. */
  readonly service?: "keyValue" | "bank" | "locks" | "crashes" | "tables" | "jobs";
  readonly sizes: readonly number[];
  readonly faults: readonly FaultKind[];
  readonly changes: readonly ChangeKind[];
  /** Whether every seed may draw faults that destroy a member's log. Otherwise one in four may. */
  readonly alwaysAllowDataLoss: boolean;
  readonly operations: readonly [least: number, most: number];
  /**
   * With at least this many seeds, every coverage mark must be reached. Infinity disables the
   * check.
   */
  readonly minSeedsForCoverage: number;
  /** Plan values that are the same for every seed. */
  readonly fixed?: Partial<ClusterPlan>;
  /** Node options that are the same for every seed. */
  readonly tuning?: PlanTuning;
}

const everything: Profile = {
  name: "swarm",
  summary: "1 to 7 nodes, all faults and admin requests, tiny limits",
  sizes: [1, 3, 3, 3, 3, 3, 3, 5, 5, 7],
  faults: faultKinds,
  changes: changeKinds,
  alwaysAllowDataLoss: false,
  operations: [100, 300],
  minSeedsForCoverage: Number.POSITIVE_INFINITY,
};

const without = (...left: readonly FaultKind[]): FaultKind[] =>
  faultKinds.filter((kind) => !left.includes(kind));

/** Every profile, by name. */
export const profiles: Readonly<Record<string, Profile>> = {
  swarm: everything,
  nightly: {
    ...everything,
    name: "nightly",
    summary: "like swarm; 1,000+ seeds must reach every coverage mark",
    operations: [100, 500],
    minSeedsForCoverage: 1_000,
  },
  steady: {
    ...everything,
    name: "steady",
    summary: "fixed membership: crashes, partitions, clocks",
    faults: without(...dataLossFaults, ...repairableFaults, ...operatorFaults),
    changes: nonMembershipChanges,
  },
  membership: {
    ...everything,
    name: "membership",
    summary: "membership changes during crashes and partitions",
    faults: without(...dataLossFaults, ...repairableFaults, ...operatorFaults),
  },
  disks: {
    ...everything,
    name: "disks",
    summary: "failing, full, slow and corrupt disks; operator mistakes",
    sizes: [1, 3, 3, 3, 5],
    faults: [
      "power",
      "kill",
      "blackout",
      "powerAtCommit",
      "slowDisk",
      "latency",
      "ioError",
      "failedSync",
      "shortWrite",
      "diskFull",
      "tooManyFiles",
      "rotOnRead",
      ...dataLossFaults,
      ...repairableFaults,
      ...operatorFaults,
    ],
    changes: nonMembershipChanges,
    alwaysAllowDataLoss: true,
  },
  "data-loss": {
    ...everything,
    name: "data-loss",
    summary: "members that lose data and are repaired during elections",
    sizes: [3, 3, 3, 5],
    changes: nonMembershipChanges,
    operations: [200, 300],
    fixed: {
      faults: [...repairableFaults, "power", "isolate", "dropInbound", "lateLeader"],
      meanMsBetweenFaults: 100,
    },
  },
  leaders: {
    ...everything,
    name: "leaders",
    summary: "isolated or paused leaders that miss their replacement",
    sizes: [3],
    faults: ["lateLeader", "isolate", "pause", "powerAtRestore"],
    changes: nonMembershipChanges,
    operations: [200, 300],
    tuning: { leaseReads: false },
    fixed: { meanMsBetweenFaults: 300 },
  },
  leases: {
    ...everything,
    name: "leases",
    summary: "lease reads at isolated or paused leaders, with clock drift",
    sizes: [3],
    faults: ["lateLeader", "isolate", "pause", "leaseRace"],
    changes: [],
    tuning: { leaseReads: true, maxClockDrift: 0.3 },
    fixed: { maxClockSkew: 150_000, meanMsBetweenFaults: 300 },
  },
  "leader-transfer": {
    ...everything,
    name: "leader-transfer",
    summary: "lease reads during leadership transfers and restarts",
    sizes: [3],
    faults: ["lateLeader", "dropInbound", "clog", "bridge", "kill", "leaseRace"],
    tuning: { leaseReads: true, maxClockDrift: 0.02 },
    fixed: {
      maxClockSkew: 0,
      meanMsBetweenFaults: 200,
      changes: ["transfer", "campaign"],
      meanMsBetweenChanges: 100,
    },
  },
  targeted: {
    ...everything,
    name: "targeted",
    summary: "lost responses, joint elections, snapshots over stale logs",
    sizes: [3, 3, 5],
    operations: [200, 300],
    tuning: { trailingEntries: 0 },
    fixed: { faults: targetedFaults, meanMsBetweenFaults: 300, changes: ["replace"], spares: 3 },
  },
  "stale-membership": {
    ...everything,
    name: "stale-membership",
    summary: "elections without pre-vote among nodes that missed changes",
    sizes: [3],
    faults: ["isolate", "dropInbound", "halves", "power", "pause", "latency", "splitAtJoint"],
    operations: [100, 150],
    tuning: { preVote: false },
    fixed: {
      changes: ["voter", "demote", "remove", "replace"],
      meanMsBetweenChanges: 100,
      spares: 4,
      electionDelays: [0, 3, 20, 20],
      mixed: true,
      valueBytes: 0,
    },
  },
  "large-values": {
    ...everything,
    name: "large-values",
    summary: "large values, so that the state changes during a snapshot",
    sizes: [3],
    changes: nonMembershipChanges,
    operations: [50, 100],
    tuning: { snapshotThreshold: 3, snapshotBytesPerSecond: 64 * 1024 * 1024 },
    fixed: { keys: 5, valueBytes: 100_000, streamWindowBytes: 256 * 1024 },
  },
  store: {
    ...everything,
    name: "store",
    summary: "the store under all faults: commands, timers, jobs, feeds",
    service: "bank",
    faults: [...faultKinds, ...storeFaults],
    operations: [60, 200],
  },
  "store-locks": {
    ...everything,
    name: "store-locks",
    summary: "locks and leases of @octopii/coordination under all faults",
    service: "locks",
    faults: [...faultKinds, ...storeFaults],
    operations: [40, 100],
  },
  "store-tables": {
    ...everything,
    name: "store-tables",
    summary: "indexes, expiry and live queries under faults and deploys",
    service: "tables",
    faults: [...faultKinds, ...storeFaults],
    operations: [60, 150],
  },
  "store-jobs": {
    ...everything,
    name: "store-jobs",
    summary: "jobs and a topic, with workers that crash and stall",
    service: "jobs",
    faults: [...faultKinds, ...storeFaults],
    operations: [30, 70],
  },
  "store-clocks": {
    ...everything,
    name: "store-clocks",
    summary: "locks and cron while a minority of clocks is wrong by days",
    service: "locks",
    sizes: [3, 3, 5],
    operations: [40, 100],
    fixed: {
      faults: ["wrongClock", "isolate", "pause", "suspend", "kill", "blackout"],
      meanMsBetweenFaults: 200,
      changes: ["transfer", "campaign"],
      meanMsBetweenChanges: 300,
      repairs: false,
    },
  },
  "store-crashes": {
    ...everything,
    name: "store-crashes",
    summary: "commands, queries, timers and jobs that end their process",
    service: "crashes",
    sizes: [3, 3, 5],
    faults: ["power", "kill", "close", "pause", "isolate", "lostResponse"],
    changes: nonMembershipChanges,
    operations: [60, 120],
  },
  "store-leaders": {
    ...everything,
    name: "store-leaders",
    summary: "the same store with frequent elections and lost responses",
    service: "bank",
    sizes: [3],
    operations: [100, 200],
    fixed: {
      faults: ["lateLeader", "isolate", "pause", "powerAtCommit", "lostResponse"],
      meanMsBetweenFaults: 200,
      changes: ["transfer", "campaign"],
      meanMsBetweenChanges: 300,
    },
  },
  "store-rows": {
    ...everything,
    name: "store-rows",
    summary: "flipped bits in rows, during restarts and snapshot transfers",
    service: "bank",
    sizes: [1, 3, 3, 3, 5],
    changes: nonMembershipChanges,
    operations: [60, 150],
    tuning: { snapshotThreshold: 10, trailingEntries: 0 },
    fixed: { faults: ["rowRot", "isolate", "kill"], meanMsBetweenFaults: 100 },
  },
  "no-faults": {
    ...everything,
    name: "no-faults",
    summary: "no faults at all",
    faults: [],
    fixed: noBackgroundFaults,
    changes: nonMembershipChanges,
  },
};

/**
 * Returns a profile by name.
 * @throws {RangeError} if there is no such profile.
 */
export function getProfile(name: string): Profile {
  const profile = Object.hasOwn(profiles, name) ? profiles[name] : undefined;
  if (profile !== undefined) return profile;
  throw new RangeError(
    `unknown profile ${name}: choose one of ${Object.keys(profiles).join(", ")}`,
  );
}

/** Whether the operations of a profile are those of a key-value store, which can be exported. */
export const hasHistory = (profile: string): boolean =>
  ["keyValue", "bank"].includes(getProfile(profile).service ?? "keyValue");
