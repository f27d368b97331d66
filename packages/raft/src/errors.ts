import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  Outcome,
} from "@octopii/interfaces";

/**
 * The codes of {@link RaftError}, each with its outcome.
 *
 * - `NOT_LEADER`: this node is not the leader, or is transferring leadership. `details.leaderId` is
 *   the current leader, or 0 if unknown. Failed.
 * - `NOT_MEMBER`: this node was removed from the group. Failed.
 * - `BUSY`: a queue is full or `maxUncommittedBytes` is reached; retry later. Failed.
 * - `ENTRY_TOO_LARGE`: the command exceeds `maxEntryBytes`. Failed.
 * - `CHANGE_REJECTED`: the membership change is invalid or not possible now. `details.rejection` is
 *   the reason; after `catchUpFailed` the node remains a learner. Failed.
 * - `TRANSFER_FAILED`: the target cannot lead or was not elected in time. Unknown if it was sent
 *   TimeoutNow, since it may still win.
 * - `SNAPSHOT_FAILED`: taking a snapshot failed; see `cause`. The log is unchanged. Failed.
 * - `LEADERSHIP_LOST`: another leader's entry or snapshot replaced the proposal, or a membership
 *   change was applied but not confirmed by a quorum. Failed if another entry was committed
 *   instead, otherwise unknown.
 * - `TIMEOUT`: the deadline passed. Unknown if the proposal was appended.
 * - `STORAGE_INCONSISTENT`: the log and the snapshots do not match, so acknowledged entries are
 *   missing. The node must not start.
 * - `STOPPED`: the node was closed, or stopped after the error in `cause`. Unknown if the proposal
 *   was appended.
 */
export type RaftErrorCode =
  | "OCTOPII_RAFT_NOT_LEADER"
  | "OCTOPII_RAFT_NOT_MEMBER"
  | "OCTOPII_RAFT_BUSY"
  | "OCTOPII_RAFT_ENTRY_TOO_LARGE"
  | "OCTOPII_RAFT_CHANGE_REJECTED"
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

/** An expected failure of a call. Test its `code` with {@link isRaftError}. */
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
export const isRaftError: CodedErrorGuard<RaftError> = defineErrorGuard("RaftError");
