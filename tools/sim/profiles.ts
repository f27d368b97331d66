import {
  dataLossFaults,
  type FaultKind,
  faultKinds,
  nonMembershipChanges,
  operatorFaults,
  repairableFaults,
  restartKinds,
  serverFaults,
  storeFaults,
  targetedFaults,
} from "../../packages/testkit/simulator/src/plan/kinds.ts";
import {
  noBackgroundFaults,
  type PlanTuning,
} from "../../packages/testkit/simulator/src/plan/plan.ts";
import {
  deployProfile,
  type Profile,
  storeProfile,
  swarmProfile,
} from "../../packages/testkit/simulator/src/plan/profile.ts";
import { createRandom } from "../../packages/testkit/testing/src/index.ts";
import { drawFileFaults, drawUploadFaults, fileProfile } from "./file-profile.ts";

/** A profile that `--profile` can select, with the service that it runs. */
interface ServiceProfile extends Profile {
  /** One line for `--help`. */
  readonly summary: string;
  /** The first five are state machines of core. The others are stores. */
  readonly service:
    | "keyValue"
    | "typed"
    | "typedMap"
    | "order"
    | "uploads"
    | "bank"
    | "storeUploads"
    | "locks"
    | "crashes"
    | "overload"
    | "tables"
    | "jobs"
    | "deploys";
  /** Makes the key-value state machine asynchronous. */
  readonly isAsync?: boolean;
  /** Starts the nodes on an older release of Octopii, and upgrades them. */
  readonly isUpgraded?: boolean;
  /** Adds replicated files, with the checks of `withFiles`. Half of the seeds have a backup. */
  readonly hasFiles?: boolean;
  /** Runs the key-value state machine on `startRaftServer` instead of a node of core. */
  readonly isStandalone?: boolean;
  /** Gives each node ID several data directories, with the faults and checks of `directories/`. */
  readonly hasDirectories?: boolean;
  /** Returns ranges that replace the profile's for one seed. */
  vary?(seed: number): Partial<Profile>;
}

const everything: ServiceProfile = {
  ...swarmProfile,
  summary: "1 to 7 nodes, all faults and admin requests, tiny limits",
  service: "keyValue",
};

const without = (...left: readonly FaultKind[]): FaultKind[] =>
  faultKinds.filter((kind) => !left.includes(kind));

const frequentDataLoss = {
  faults: [...repairableFaults, "power", "isolate", "dropInbound", "lateLeader"],
  meanMsBetweenFaults: 100,
} as const;

/** Turns off what only a node of core has. */
const withoutCore = { remoteClients: 0, meanMsBetweenShipments: 0 };

function drawApplyTuning(seed: number): PlanTuning {
  const random = createRandom(`${seed}/apply`);
  // Computation takes no simulated time, so only a `maxApplyMs` of 0 interrupts a batch.
  return { maxApplyMs: random.pick([0, 50]), snapshotApplyMs: random.pick([5, 1_000]) };
}

/** Gives half of the seeds frequent announced pauses, and half of those lease reads. */
function drawFrequentPauses(seed: number): Partial<Profile> {
  const random = createRandom(`${seed}/pauses`);
  if (random.chance(1, 2)) return {};
  return {
    sizes: [3, 3, 5],
    operations: [200, 300],
    tuning: { leaseReads: random.chance(1, 2), maxClockDrift: 0.3 },
    fixed: {
      faults: ["announcedPause", "isolate", "leaseRace"],
      meanMsBetweenFaults: 200,
      maxClockSkew: 150_000,
      ...withoutCore,
    },
  };
}

/** Only a run without other faults shows that a slow command costs at most one election. */
const onlyHarmfulCommands: Partial<Profile> = {
  sizes: [3, 3, 5],
  faults: [],
  changes: [],
  fixed: { ...noBackgroundFaults, maxClockSkew: 0, mixed: false, meanMsBetweenShipments: 0 },
};

// Grows a cluster, and wipes disks and edits options during partitions. A run fails as soon as a
// node campaigns in a second cluster. The operator avoids only what nodes cannot tell from their
// first start: every node of one list is empty.
const operator: ServiceProfile = {
  ...everything,
  summary: "growth from one node, wiped disks and wrong options",
  sizes: [1, 1, 1, 3],
  faults: ["halves", "isolate", "dropInbound", "dropOutbound", "bridge", "clog", "power", "kill"],
  operations: [200, 300],
  // A throttled snapshot would make one repair last for the whole run.
  tuning: { snapshotBytesPerSecond: 0 },
  fixed: {
    // Only a cluster of three or more voters can lose a disk, so growth is the most frequent step.
    changes: ["voter", "voter", "voter", "remove", "replace", "wipe", ...restartKinds],
    meanMsBetweenChanges: 50,
    spares: 5,
    learners: 0,
    clients: 2,
    valueBytes: 0,
    ...withoutCore,
  },
};

// Counts each election, commit, read, lease and check-quorum by directory. Afterwards, the recorded
// directories must serve clients, and one more lost disk must be repaired without a command. These
// runs have no fault before the bootstrap, no disk errors and no added or removed members. They
// ignore a plan's `faults`, `changes` and `clients`, and do not run the check `events`.
const directories: ServiceProfile = {
  ...everything,
  summary: "duplicate processes, late mounts and returning directories",
  hasDirectories: true,
  sizes: [3, 3, 3, 3, 3, 5],
  faults: [],
  changes: [],
  operations: [80, 140],
  tuning: { tickMs: 60, electionTicks: 4, heartbeatTicks: 1, snapshotBytesPerSecond: 0 },
  fixed: { valueBytes: 0, lossPerMillion: 0, spares: 0, learners: 0, ...withoutCore },
};

/**
 * Every profile, by name. In most that run core, one seed in six also runs a continuous backup
 * whose requests are slow or fail. A restore to a random revision must give that revision's state.
 */
const definitions: Readonly<Record<string, ServiceProfile>> = {
  swarm: everything,
  nightly: {
    ...everything,
    summary: "like swarm; 1,000+ seeds must reach every coverage mark",
    operations: [100, 500],
  },
  "async-machine": {
    ...everything,
    summary: "like swarm; the state machine awaits and has transactions",
    isAsync: true,
    vary: (seed) => ({ tuning: drawApplyTuning(seed) }),
  },
  // Clients call the servers in-process, and find the leader themselves. Only this profile injects
  // announced pauses.
  server: {
    ...everything,
    summary: "like swarm, on the standalone server",
    isStandalone: true,
    faults: [...without("lostResponse"), ...serverFaults],
    fixed: withoutCore,
    // Lost data is rare in `swarm`, and repairing it is what a server adds to Raft.
    vary: (seed) =>
      createRandom(`${seed}/variant`).pick<Partial<Profile>>([
        { sizes: [3, 3, 5], fixed: { ...frequentDataLoss, ...withoutCore } },
        { tuning: drawApplyTuning(seed) },
        drawFrequentPauses(seed),
      ]),
  },
  operator,
  "server-operator": {
    ...operator,
    summary: "like operator, on the standalone server",
    isStandalone: true,
  },
  directories,
  "server-directories": {
    ...directories,
    summary: "the same on the standalone server, with misdelivery",
    isStandalone: true,
  },
  "auto-promote": {
    ...operator,
    summary: "promotion of listed learners during crashes and partitions",
    tuning: { ...operator.tuning, autoPromote: true },
    fixed: {
      ...operator.fixed,
      // `updateOptions` lists the learners in the `members` of one node.
      changes: ["learner", "updateOptions", "updateOptions", "demote", "transfer", "snapshot"],
    },
  },
  steady: {
    ...everything,
    summary: "fixed membership: crashes, partitions, clocks",
    faults: without(...dataLossFaults, ...repairableFaults, ...operatorFaults),
    changes: nonMembershipChanges,
  },
  membership: {
    ...everything,
    summary: "membership changes during crashes and partitions",
    faults: without(...dataLossFaults, ...repairableFaults, ...operatorFaults),
  },
  disks: {
    ...everything,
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
    summary: "members that lose data and are repaired during elections",
    sizes: [3, 3, 3, 5],
    changes: nonMembershipChanges,
    operations: [200, 300],
    fixed: frequentDataLoss,
  },
  leaders: {
    ...everything,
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
    summary: "lease reads at isolated or paused leaders, with clock drift",
    sizes: [3],
    faults: ["lateLeader", "isolate", "pause", "leaseRace"],
    changes: [],
    tuning: { leaseReads: true, maxClockDrift: 0.3 },
    fixed: { maxClockSkew: 150_000, meanMsBetweenFaults: 300 },
  },
  "leader-transfer": {
    ...everything,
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
    summary: "lost responses, joint elections, snapshots over stale logs",
    sizes: [3, 3, 5],
    operations: [200, 300],
    tuning: { trailingEntries: 0 },
    fixed: { faults: targetedFaults, meanMsBetweenFaults: 300, changes: ["replace"], spares: 3 },
  },
  "stale-membership": {
    ...everything,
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
  // A follower with a slow disk knows that a change is committed long before it applies the change.
  // A leader that was cut off while its clients wrote has the longest log, but of an old term.
  campaigns: {
    ...everything,
    summary: "campaigns of nodes with stale logs or unapplied changes",
    sizes: [3],
    operations: [150, 200],
    tuning: { leaseReads: false },
    fixed: {
      faults: ["slowDisk", "slowDisk", "staleTail"],
      meanMsBetweenFaults: 200,
      changes: ["campaign", "campaign", "campaign", "learner", "remove"],
      meanMsBetweenChanges: 30,
      clients: 6,
      keys: 5,
      maxBurst: 16,
      meanSyncMs: 10,
      valueBytes: 0,
      ...withoutCore,
    },
  },
  "large-values": {
    ...everything,
    summary: "large values, so that the state changes during a snapshot",
    sizes: [3],
    changes: nonMembershipChanges,
    operations: [50, 100],
    tuning: { snapshotThreshold: 3, snapshotBytesPerSecond: 64 * 1024 * 1024 },
    fixed: { keys: 5, valueBytes: 100_000, streamWindowBytes: 256 * 1024 },
  },
  // A third of the writes have a short deadline, and are retried with `again`. About half of the
  // seeds have writes that kill or block their process. A fatal write may end two processes, and
  // more only after a restart or a membership change.
  typed: {
    ...everything,
    summary: "a typed machine under all faults, with fatal and slow commands",
    service: "typedMap",
    sizes: deployProfile.sizes,
    operations: [40, 100],
    tuning: deployProfile.tuning ?? {},
    fixed: { meanMsBetweenShipments: 0 },
    vary: (seed) => (createRandom(`${seed}/variant`).chance(1, 6) ? onlyHarmfulCommands : {}),
  },
  // One operation in three also starts a causal session with a token from another node or client.
  // It must see all that its user has written and read.
  store: {
    ...storeProfile,
    summary: "the store under all faults: commands, timers, jobs, feeds",
    service: "bank",
  },
  "store-locks": {
    ...everything,
    summary: "locks and leases of @octopii/coordination under all faults",
    service: "locks",
    faults: [...faultKinds, ...storeFaults],
    operations: [40, 100],
  },
  "store-tables": {
    ...everything,
    summary: "indexes, expiry and live queries under faults and deploys",
    service: "tables",
    faults: [...faultKinds, ...storeFaults],
    operations: [60, 150],
  },
  "store-jobs": {
    ...everything,
    summary: "jobs and a topic, with workers that crash and stall",
    service: "jobs",
    faults: [...faultKinds, ...storeFaults],
    operations: [30, 70],
    // A job runs only if its claim commits within its lease of one second. With one entry in each
    // append and a lossy link, the workers' renewals alone can delay every commit beyond that.
    tuning: { maxAppendBytes: 1024 * 1024 },
  },
  "store-clocks": {
    ...everything,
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
    summary: "commands, queries, timers and jobs that end their process",
    service: "crashes",
    sizes: [3, 3, 5],
    faults: ["power", "kill", "close", "pause", "isolate", "lostResponse"],
    changes: nonMembershipChanges,
    operations: [60, 120],
  },
  // No call may apply twice, or after the outcome `failed`, and no job may have its `complete`
  // refused. Like `store-crashes`, it has no disk faults and no membership changes.
  "store-overload": {
    ...everything,
    summary: "more calls than the leader can run, alone and with faults",
    service: "overload",
    sizes: [1, 3, 3, 3],
    faults: ["power", "kill", "close", "pause", "isolate", "clog", "lateLeader", "lostResponse"],
    changes: nonMembershipChanges,
    operations: [30, 60],
    tuning: deployProfile.tuning ?? {},
    // The end of a costly command would resume a leader that was paused to leave a bare quorum.
    fixed: { coreFirst: false },
    // Only a run without other faults shows that overload repeats no job and starts no election.
    vary: (seed) =>
      createRandom(`${seed}/variant`).pick<Partial<Profile>>([
        {
          faults: [],
          changes: [],
          fixed: { ...noBackgroundFaults, coreFirst: false },
          // A heartbeat can wait for eight costly commands, longer than a short election timeout.
          tuning: { ...deployProfile.tuning, tickMs: 100, electionTicks: 10 },
        },
        {},
        {},
      ]),
  },
  "store-leaders": {
    ...everything,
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
    summary: "flipped bits in rows, during restarts and snapshot transfers",
    service: "bank",
    sizes: [1, 3, 3, 3, 5],
    changes: nonMembershipChanges,
    operations: [60, 150],
    tuning: { snapshotThreshold: 10, trailingEntries: 0 },
    fixed: { faults: ["rowRot", "isolate", "kill"], meanMsBetweenFaults: 100 },
  },
  deploys: {
    ...deployProfile,
    summary: "generated edits of a store: rollouts, canaries, rollbacks",
    service: "deploys",
    // Only a run without faults shows that a deploy repeats no job. Only fixed voters can end with
    // one old node, or with one worker.
    vary: (seed) =>
      createRandom(`${seed}/variant`).pick<Partial<Profile>>([
        { faults: [], changes: [], fixed: { ...deployProfile.fixed, ...noBackgroundFaults } },
        { changes: nonMembershipChanges },
        {},
        {},
      ]),
  },
  // No acknowledged write may be lost or applied twice, and replicas must agree after each entry.
  // No call may run on a lower release than its caller's, or across versions unless
  // `minCallerVersion` allows it. A faulty migration, or a rollback past a migration, must never
  // become ready. Only this profile checks core's live queries, a client's transfers and a leader's
  // tasks. Like `deploys`, it has no data loss, and no phase in which a bare quorum must serve.
  "deploys-typed": {
    ...deployProfile,
    summary: "a typed machine: canaries, rollbacks, migrations that may fail",
    service: "typed",
    faults: faultKinds.filter((kind) => deployProfile.faults.includes(kind)),
    // Only a run with fixed voters shows that no minority migrates.
    vary: (seed) =>
      createRandom(`${seed}/variant`).chance(2, 3) ? { changes: nonMembershipChanges } : {},
  },
  // Every node, a client and a link that shuffles requests send bursts of commands. Even seeds run
  // a typed machine through a migration, where each idempotency key must run once, also in a
  // cluster that is restored from a backup. Odd seeds run a hand-written machine.
  order: {
    ...deployProfile,
    summary: "each caller's order, and idempotency keys; typed and hand-written",
    service: "order",
    fixed: { ...deployProfile.fixed, meanMsBetweenFaults: 400 },
    faults: without(...dataLossFaults),
  },
  files: {
    ...fileProfile,
    summary: "replicated files under crashes, lost disks and changes of voters",
    service: "keyValue",
    hasFiles: true,
    vary: drawFileFaults,
  },
  // No reference may lack its file after any entry, and every unused upload must go, also in a
  // cluster that is restored or recovered by force.
  uploads: {
    ...fileProfile,
    summary: "uploads of a typed machine, with a migration and forced recovery",
    service: "uploads",
    vary: drawUploadFaults,
  },
  "store-uploads": {
    ...fileProfile,
    summary: "uploads in a store's rows, jobs and timers, with imports",
    service: "storeUploads",
    faults: [...fileProfile.faults, ...storeFaults],
    vary: drawUploadFaults,
  },
  "store-files": {
    ...fileProfile,
    summary: "replicated files beside a store with checkpoints and repairs",
    service: "bank",
    hasFiles: true,
    faults: [...fileProfile.faults, ...storeFaults],
  },
  // The nodes start with cluster version 2 only. None of those may apply an entry once the cluster
  // has version 3, which the healed cluster must reach. No mix includes this profile.
  upgrade: {
    ...deployProfile,
    summary: "an upgrade of Octopii that raises the cluster's version",
    service: "keyValue",
    isUpgraded: true,
    // The first node can raise the directory's version while a second one of the older release
    // starts on it. That one then rightly refuses the version, but its check expects the lock.
    faults: without(...dataLossFaults, "duplicateNode"),
  },
  "no-faults": {
    ...everything,
    summary: "no faults at all",
    faults: [],
    fixed: noBackgroundFaults,
    changes: nonMembershipChanges,
  },
};

export const profiles: typeof definitions = Object.fromEntries(
  Object.entries(definitions).map(([name, profile]) => [name, { ...profile, name }]),
);

/** The key-value profile of each mix. */
export const mixes: ReadonlyMap<string, string> = new Map([
  ["mix", "swarm"],
  ["nightly-mix", "nightly"],
]);

/**
 * Returns a profile by name.
 * @throws {RangeError} if there is no such profile.
 */
export function getProfile(name: string): ServiceProfile {
  const profile = Object.hasOwn(profiles, name) ? profiles[name] : undefined;
  if (profile !== undefined) return profile;
  throw new RangeError(
    `unknown profile ${name}: choose one of ${[...mixes.keys(), ...Object.keys(profiles)].join(", ")}`,
  );
}

/** Whether the operations of a profile are those of a key-value store, which can be exported. */
export const hasHistory = (profile: string): boolean =>
  ["keyValue", "typedMap", "bank"].includes(getProfile(profile).service);
