import {
  aimedFaults,
  type ChangeKind,
  changeKinds,
  damagingFaults,
  type FaultKind,
  faultKinds,
  harmlessChanges,
  operatorFaults,
} from "./kinds.js";
import { type ClusterPlan, faultless, type NodeTuning } from "./plan.js";

/** What the seeds of a run may draw from. */
export interface Profile {
  readonly name: string;
  /** For people. */
  readonly summary: string;
  readonly sizes: readonly number[];
  readonly faults: readonly FaultKind[];
  readonly changes: readonly ChangeKind[];
  /** Whether every seed may draw faults that cost a member its log; otherwise one in four may. */
  readonly damageAlways: boolean;
  readonly operations: readonly [least: number, most: number];
  /** A run of so many seeds must hit every mark; Infinity for a profile that cannot hit all. */
  readonly marksFromSeeds: number;
  /** What no seed draws. */
  readonly fixed?: Partial<ClusterPlan>;
  /** What no seed draws of the nodes' options. */
  readonly tuning?: NodeTuning;
}

const everything: Profile = {
  name: "swarm",
  summary: "everything: 1 to 7 nodes, all faults and changes, tiny limits",
  sizes: [1, 3, 3, 3, 3, 3, 3, 5, 5, 7],
  faults: faultKinds,
  changes: changeKinds,
  damageAlways: false,
  operations: [100, 300],
  marksFromSeeds: Number.POSITIVE_INFINITY,
};

const without = (...left: readonly FaultKind[]): FaultKind[] =>
  faultKinds.filter((kind) => !left.includes(kind));

/** Every profile, by name. */
export const profiles: Readonly<Record<string, Profile>> = {
  swarm: everything,
  nightly: {
    ...everything,
    name: "nightly",
    summary: "as swarm; 1,000 seeds or more must hit every mark",
    operations: [100, 500],
    marksFromSeeds: 1_000,
  },
  steady: {
    ...everything,
    name: "steady",
    summary: "fixed membership: crashes, partitions, clocks",
    faults: without(...damagingFaults, ...operatorFaults),
    changes: harmlessChanges,
  },
  membership: {
    ...everything,
    name: "membership",
    summary: "members come and go while processes die and networks part",
    faults: without(...damagingFaults, ...operatorFaults, "staleBackup"),
  },
  disks: {
    ...everything,
    name: "disks",
    summary: "failing, full, slow and rotten disks, and operators' mistakes",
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
      ...damagingFaults,
      ...operatorFaults,
    ],
    changes: harmlessChanges,
    damageAlways: true,
  },
  leaders: {
    ...everything,
    name: "leaders",
    summary: "leaders that are cut off or paused, and hear too late of the next",
    sizes: [3],
    faults: ["lateLeader", "isolate", "pause", "powerAtRestore"],
    changes: harmlessChanges,
    operations: [200, 300],
    tuning: { leaseReads: false },
    fixed: { meanMsBetweenFaults: 300 },
  },
  leases: {
    ...everything,
    name: "leases",
    summary: "lease reads at cut-off or paused leaders, by clocks that differ",
    sizes: [3],
    faults: ["lateLeader", "isolate", "pause", "hastyRivals"],
    changes: [],
    tuning: { leaseReads: true, maxClockDrift: 0.3 },
    fixed: { maxClockSkew: 150_000, meanMsBetweenFaults: 300 },
  },
  handovers: {
    ...everything,
    name: "handovers",
    summary: "lease reads while leadership is handed over and voters start anew",
    sizes: [3],
    faults: ["lateLeader", "deaf", "clog", "bridge", "kill", "hastyRivals"],
    tuning: { leaseReads: true, maxClockDrift: 0.02 },
    fixed: {
      maxClockSkew: 0,
      meanMsBetweenFaults: 200,
      changes: ["transfer", "campaign"],
      meanMsBetweenChanges: 100,
    },
  },
  aimed: {
    ...everything,
    name: "aimed",
    summary: "lost answers, joint elections, snapshots over stale logs",
    sizes: [3, 3, 5],
    operations: [200, 300],
    tuning: { tailEntries: 0 },
    fixed: { faults: aimedFaults, meanMsBetweenFaults: 300, changes: ["replace"], spares: 3 },
  },
  strangers: {
    ...everything,
    name: "strangers",
    summary: "elections without pre-votes, among members who have missed changes",
    sizes: [3],
    faults: ["isolate", "deaf", "halves", "power", "pause", "latency", "splitAtJoint"],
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
  bulky: {
    ...everything,
    name: "bulky",
    summary: "values so large that a snapshot is behind the state when it ends",
    sizes: [3],
    changes: harmlessChanges,
    operations: [50, 100],
    tuning: { snapshotEntries: 3, snapshotBytesPerSecond: 64 * 1024 * 1024 },
    fixed: { keys: 5, valueBytes: 100_000, streamWindowBytes: 256 * 1024 },
  },
  calm: {
    ...everything,
    name: "calm",
    summary: "no faults at all: what fails here is no matter of bad luck",
    faults: [],
    fixed: faultless,
    changes: harmlessChanges,
  },
};

/** @throws {RangeError} naming those that there are. */
export function profileOf(name: string): Profile {
  const profile = Object.hasOwn(profiles, name) ? profiles[name] : undefined;
  if (profile !== undefined) return profile;
  throw new RangeError(
    `there is no profile ${name}: choose one of ${Object.keys(profiles).join(", ")}`,
  );
}
