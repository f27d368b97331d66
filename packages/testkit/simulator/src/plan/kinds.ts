/** Faults of processes and machines. */
export const processFaults = [
  "power",
  "kill",
  "close",
  "pause",
  "slowTurns",
  "blackout",
  "powerAtCommit",
  "powerAtElection",
  "powerAtRestore",
  "crashLoop",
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
  "lateLeader",
  "loss",
  "duplication",
  "mtuBlackhole",
  "resetStream",
  "halfOpen",
  "refuseDials",
  "slowLink",
] as const;

/** Faults of one protocol. In a run that has them, members send bulk traffic over TCP. */
export const protocolFaults = ["blockTcp"] as const;

/** Clock faults. */
export const clockFaults = ["skew", "wallStep", "wrongClock", "suspend"] as const;

/** Disk faults that a node recovers from, at the latest by restarting. */
export const diskFaults = [
  "slowDisk",
  "latency",
  "ioError",
  "failedSync",
  "shortWrite",
  "diskFull",
  "tooManyFiles",
  "rotOnRead",
] as const;

/** Disk faults that permanently destroy a member's log. `FaultAtlas` limits them to a minority. */
export const dataLossFaults = ["rotAtRest", "misdirectedWrite"] as const;

/** Data loss that a member must detect and repair. `FaultAtlas` limits it to a minority too. */
export const repairableFaults = [
  "rollback",
  "lostTail",
  "corruptFile",
  "corruptTail",
  "lostSegment",
  "lostLog",
  "wipedDisk",
] as const;

/** Operator mistakes. */
export const operatorFaults = ["staleBackup", "swappedDisks", "duplicateNode"] as const;

/** Sequences of precisely timed faults. */
export const targetedFaults = ["lostResponse", "splitAtJoint", "leaseRace", "staleTail"] as const;

/** Faults that only the nodes of a store have. They are not among `faultKinds`. */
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

/** Operator steps that restart a node with other options or no data. Not among `changeKinds`. */
export const restartKinds = ["wipe", "updateOptions", "revertOptions", "omitJoin"] as const;

export type RestartKind = (typeof restartKinds)[number];

export type ChangeKind = RequestKind | RestartKind;

export const isRestart = (kind: ChangeKind): kind is RestartKind =>
  (restartKinds as readonly string[]).includes(kind);

export type RequestKind =
  | "learner"
  | "voter"
  | "demote"
  | "remove"
  | "replace"
  | (typeof nonMembershipChanges)[number];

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
