/** Faults of processes and machines. */
export const processFaults = [
  "power", // A power failure
  "kill",
  "close",
  "pause",
  "slowTurns", // Turns of up to 500 ms, on one node or all
  "blackout", // All machines lose power
  "powerAtCommit", // These three strike at that instant, and lose all unsynced data
  "powerAtElection",
  "powerAtRestore",
  "crashLoop", // Repeated crashes during recovery
] as const;

/** Network faults. */
export const networkFaults = [
  "halves",
  "isolate",
  "dropInbound",
  "dropOutbound",
  "bridge",
  "chain",
  "majorityRing",
  "clog",
  "swizzleClog",
  "lateLeader", // Delays the leader's traffic until its successor has committed
  "loss",
  "duplication",
  "mtuBlackhole", // Drops only large packets
  "resetStream",
  "halfOpen",
  "refuseDials", // On one link
  "slowLink", // Little bandwidth with a queue, or a long round trip
] as const;

/** Faults of one protocol. In a run that has them, members send bulk traffic over TCP. */
export const protocolFaults = ["blockTcp"] as const;

/**
 * Clock faults. `wrongClock` is wrong by days, and `suspend` is a pause that also stops the clock.
 */
export const clockFaults = ["skew", "wallStep", "wrongClock", "suspend"] as const;

/** Disk faults that a node recovers from, at the latest by restarting. */
export const diskFaults = [
  "slowDisk",
  "latency",
  "ioError",
  "failedSync", // Drops the dirty pages, and the next fsync succeeds
  "shortWrite",
  "diskFull",
  "tooManyFiles",
  "rotOnRead",
] as const;

/** Disk faults that permanently destroy a member's log. `FaultAtlas` limits them to a minority. */
export const dataLossFaults = ["rotAtRest", "misdirectedWrite"] as const;

/** Data loss that a member must detect and repair. `FaultAtlas` limits it to a minority too. */
export const repairableFaults = [
  "rollback", // An older copy of the directory
  "lostTail",
  "corruptFile", // A flipped bit in the log, the hard state or a snapshot
  "corruptTail", // A flipped bit in a follower's last record
  "lostSegment",
  "lostLog",
  "wipedDisk",
] as const;

/**
 * Operator mistakes. After `swappedDisks`, or `duplicateNode` on the same disk, the node must fail
 * to start and leave the disk unchanged.
 */
export const operatorFaults = ["staleBackup", "swappedDisks", "duplicateNode"] as const;

/** Sequences of precisely timed faults. */
export const targetedFaults = ["lostResponse", "splitAtJoint", "leaseRace", "staleTail"] as const;

/**
 * Faults that only the nodes of a store have: a row fails its checksum, or a bit flips on its way
 * into a snapshot. They are not among `faultKinds`.
 */
export const storeFaults = ["rowRot"] as const;

/** Faults that only a standalone Raft server has. They are not among `faultKinds`. */
export const serverFaults = ["announcedPause"] as const;

export type FaultKind =
  | (typeof serverFaults)[number]
  | (typeof storeFaults)[number]
  | (typeof processFaults)[number]
  | (typeof networkFaults)[number]
  | (typeof protocolFaults)[number]
  | (typeof clockFaults)[number]
  | (typeof diskFaults)[number]
  | (typeof dataLossFaults)[number]
  | (typeof repairableFaults)[number]
  | (typeof operatorFaults)[number]
  | (typeof targetedFaults)[number];

/** Every kind of fault that any node can have. */
export const faultKinds: readonly FaultKind[] = [
  ...processFaults,
  ...networkFaults,
  ...clockFaults,
  ...diskFaults,
  ...dataLossFaults,
  ...repairableFaults,
  ...operatorFaults,
  ...targetedFaults,
  ...protocolFaults,
];

/** Admin requests that do not change the membership. */
export const nonMembershipChanges = ["transfer", "campaign", "snapshot"] as const;

/**
 * Operator steps that restart a node, usually behind a partition: with an empty disk, with the
 * current `members` and no `join`, with options that it had earlier, or without `join`. If the node
 * refuses its options, the operator corrects them. Not among `changeKinds`.
 */
export const restartKinds = ["wipe", "updateOptions", "revertOptions", "omitJoin"] as const;

export type RestartKind = (typeof restartKinds)[number];

export type ChangeKind = RequestKind | RestartKind;

export const isRestart = (kind: ChangeKind): kind is RestartKind =>
  (restartKinds as readonly string[]).includes(kind);

export type RequestKind =
  "learner" | "voter" | "demote" | "remove" | "replace" | (typeof nonMembershipChanges)[number];

/** Every kind of admin request that the simulated operator can send. */
export const changeKinds: readonly ChangeKind[] = [
  "learner",
  "voter",
  "demote",
  "remove",
  "replace",
  ...nonMembershipChanges,
];

/** Whether a fault destroys a member's log. Such faults rule out membership changes. */
export const causesDataLoss = (kind: FaultKind): boolean =>
  [...dataLossFaults, ...repairableFaults, "staleBackup"].includes(kind);

/** Whether a step changes the membership, or what a node knows about it. */
export const isMembershipChange = (kind: ChangeKind): boolean =>
  !(nonMembershipChanges as readonly string[]).includes(kind);

/**
 * Removes the membership changes if any of `faults` causes data loss, because `FaultAtlas` assumes
 * a fixed set of voters.
 */
export function filterCompatibleChanges(
  faults: readonly FaultKind[],
  changes: readonly ChangeKind[],
): ChangeKind[] {
  return changes.filter((kind) => !isMembershipChange(kind) || !faults.some(causesDataLoss));
}
