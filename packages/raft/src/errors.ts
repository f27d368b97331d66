import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  Outcome,
} from "@octopii/interfaces";

/**
 * - `NOT_LEADER`: this node does not lead; `details.leaderId` names who does, 0 if unknown. Failed.
 * - `NOT_MEMBER`: the leader has removed this node from the group; ask a member. Failed.
 * - `BUSY`: a queue is full or too much waits for its commit; try again later. Failed.
 * - `TRANSFERRING`: leadership is being handed over; try again. Failed.
 * - `ENTRY_TOO_LARGE`: the command exceeds `maxEntryBytes`. Failed.
 * - `CHANGE_REJECTED`: the membership cannot change like that, or not now; `details.rejection` says which. Failed.
 * - `CATCH_UP_FAILED`: a learner did not come close enough to the leader to be given a vote; it stays a learner. Failed.
 * - `TRANSFER_FAILED`: the target did not become leader in time, or cannot. Unknown if it was told to campaign, and may win yet.
 * - `SNAPSHOT_FAILED`: no snapshot could be taken, in `cause`; the log is as it was. Failed.
 * - `LEADERSHIP_LOST`: another leader's entry took the proposal's place; or the leader that it was passed on to cannot be heard any more, its
 *   result went by before this node could tell it apart, or a change of the membership is in effect here but not known to be held by a quorum.
 *   Failed if another entry is committed in its place, otherwise unknown.
 * - `TIMEOUT`: the deadline passed first. Unknown for a proposal that was appended.
 * - `STORAGE_INCONSISTENT`: the log and the snapshots do not fit together; acknowledged entries are missing. The node must not start.
 * - `STOPPED`: the node was closed or has stopped on an error, in `cause`. Unknown for a proposal that was appended.
 */
export type RaftErrorCode =
  | "OCTOPII_RAFT_NOT_LEADER"
  | "OCTOPII_RAFT_NOT_MEMBER"
  | "OCTOPII_RAFT_BUSY"
  | "OCTOPII_RAFT_TRANSFERRING"
  | "OCTOPII_RAFT_ENTRY_TOO_LARGE"
  | "OCTOPII_RAFT_CHANGE_REJECTED"
  | "OCTOPII_RAFT_CATCH_UP_FAILED"
  | "OCTOPII_RAFT_TRANSFER_FAILED"
  | "OCTOPII_RAFT_SNAPSHOT_FAILED"
  | "OCTOPII_RAFT_LEADERSHIP_LOST"
  | "OCTOPII_RAFT_TIMEOUT"
  | "OCTOPII_RAFT_STORAGE_INCONSISTENT"
  | "OCTOPII_RAFT_STOPPED";

/** Constructor options of {@link RaftError}. */
export interface RaftErrorOptions extends CodedErrorOptions {
  readonly outcome: Outcome;
}

/** An expected rejection. Test the `code`, best by {@link isRaftError}. */
export interface RaftError extends CodedError {
  readonly code: RaftErrorCode;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link RaftError}. */
export const RaftError: CodedErrorClass<RaftError, [options: RaftErrorOptions]> = defineError(
  "RaftError",
  { details: {} },
);

/** Tests for a {@link RaftError}, optionally with a given code. Works across package copies. */
export const isRaftError: CodedErrorGuard<RaftError> = defineErrorGuard({ name: "RaftError" });
