import type { ReplicationState } from "../core/input-output.js";
import type { ProposalRejection } from "../messages.js";
import type { Ballot, DropReason, ProgressCause, TraceEvent } from "../trace.js";
import type { EntryKind, Role, StallingPart } from "../types.js";

/**
 * All values of a label. The compiler rejects an incomplete list, so cardinality is bounded and no
 * value is missed.
 */
export type Values<Value extends string> = Readonly<Record<Value, true>>;

type TransferPhase = (TraceEvent & { type: "transfer" })["phase"];
/** `failed`: taking a local snapshot failed. */
type SnapshotPhase = (TraceEvent & { type: "snapshot" })["phase"] | "failed";
/** The stage that a membership change reached. */
type ChangeStep = "proposed" | "rejected" | "ignored" | "applied" | "leftJoint" | "confirmed";
/** The member lists of a configuration. */
type MemberPart = "voter" | "outgoingVoter" | "learner" | "nextLearner";

export const roles: Values<Role> = {
  follower: true,
  preCandidate: true,
  candidate: true,
  leader: true,
};
export const ballots: Values<Ballot> = { preVote: true, vote: true };
export const campaignKinds: Values<"timeout" | "transfer"> = { timeout: true, transfer: true };
export const entryKinds: Values<EntryKind> = {
  command: true,
  noop: true,
  configuration: true,
  bootstrap: true,
};
export const memberParts: Values<MemberPart> = {
  voter: true,
  outgoingVoter: true,
  learner: true,
  nextLearner: true,
};
export const replicationStates: Values<ReplicationState> = {
  probe: true,
  replicate: true,
  snapshot: true,
};
export const changeSteps: Values<ChangeStep> = {
  proposed: true,
  rejected: true,
  ignored: true,
  applied: true,
  leftJoint: true,
  confirmed: true,
};

export const stallingParts: Values<StallingPart> = { storage: true, stateMachine: true };

export const transferPhases: Values<TransferPhase> = {
  started: true,
  repeated: true,
  replaced: true,
  timeoutNow: true,
  aborted: true,
  rejected: true,
};

export const snapshotPhases: Values<SnapshotPhase> = {
  available: true,
  restoring: true,
  restored: true,
  fastForwarded: true,
  ignored: true,
  failed: true,
};

export const progressCauses: Values<ProgressCause> = {
  steppedBack: true,
  snapshotSent: true,
  snapshotPaused: true,
  snapshotCaughtUp: true,
  snapshotDelivered: true,
  snapshotFailed: true,
  unreachable: true,
};

export const proposalRejections: Values<ProposalRejection | "busy"> = {
  busy: true,
  notLeader: true,
  removed: true,
  transferring: true,
  tooManyUncommittedBytes: true,
  entryTooLarge: true,
};

export const dropReasons: Values<DropReason> = {
  inboxFull: true,
  wrongRecipient: true,
  unknownSender: true,
  otherDirectory: true,
  malformed: true,
  staleTerm: true,
  leaderIsAlive: true,
  unexpected: true,
  contradictsCommitted: true,
  unknownFormat: true,
  secondLeader: true,
};
