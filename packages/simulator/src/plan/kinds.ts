/** What may befall processes and machines. */
export const processFaults = [
  "power",
  "kill",
  "close",
  "pause",
  "blackout",
  "powerAtCommit",
  "powerAtElection",
  "powerAtRestore",
  "crashLoop",
] as const;

/** What may befall the network. */
export const networkFaults = [
  "halves",
  "isolate",
  "deaf",
  "mute",
  "bridge",
  "chain",
  "majorityRing",
  "clog",
  "swizzleClog",
  "lateLeader",
  "loss",
  "duplication",
  "narrowPath",
  "resetStream",
  "halfOpen",
] as const;

/** What may befall clocks. */
export const clockFaults = ["skew", "wallStep", "suspend"] as const;

/** What disks may do that they own up to; whoever is hit stops, and runs on once it is started again. */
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

/** What disks may do that costs a member its log for good. The atlas keeps such members to a minority. */
export const damagingFaults = ["rotAtRest", "misdirectedWrite", "wipedDisk"] as const;

/** What an operator may do wrong; the nodes must refuse. */
export const operatorFaults = [
  "staleBackup",
  "swappedDisks",
  "lostLog",
  "lostSegment",
  "duplicateNode",
] as const;

/** Several mishaps, timed to meet. */
export const aimedFaults = ["lostAnswer", "splitAtJoint", "hastyRivals", "staleTail"] as const;

export type FaultKind =
  | (typeof processFaults)[number]
  | (typeof networkFaults)[number]
  | (typeof clockFaults)[number]
  | (typeof diskFaults)[number]
  | (typeof damagingFaults)[number]
  | (typeof operatorFaults)[number]
  | (typeof aimedFaults)[number];

/** Every kind of fault. */
export const faultKinds: readonly FaultKind[] = [
  ...processFaults,
  ...networkFaults,
  ...clockFaults,
  ...diskFaults,
  ...damagingFaults,
  ...operatorFaults,
  ...aimedFaults,
];

/** What an operator may ask for that leaves the voters as they are. */
export const harmlessChanges = ["transfer", "campaign", "snapshot"] as const;

export type ChangeKind =
  | "learner"
  | "voter"
  | "demote"
  | "remove"
  | "replace"
  | (typeof harmlessChanges)[number];

/** What an operator may ask for while a run goes on. */
export const changeKinds: readonly ChangeKind[] = [
  "learner",
  "voter",
  "demote",
  "remove",
  "replace",
  ...harmlessChanges,
];

/** Whether a fault costs a member its log: then the others must suffice, and so nobody changes the voters besides. */
export const isDamaging = (kind: FaultKind): boolean =>
  (damagingFaults as readonly string[]).includes(kind) || kind === "staleBackup";

/** Whether a change is one of the membership. */
export const touchesVoters = (kind: ChangeKind): boolean =>
  !(harmlessChanges as readonly string[]).includes(kind);

/** Those of `changes` that may come beside `faults`: where disks are lost for good, the voters are left alone, for the atlas counts on them. */
export function changesBeside(
  faults: readonly FaultKind[],
  changes: readonly ChangeKind[],
): ChangeKind[] {
  return changes.filter((kind) => !touchesVoters(kind) || !faults.some(isDamaging));
}
