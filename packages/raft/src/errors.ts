import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  Outcome,
} from "@octopii/interfaces";

/**
 * The codes of {@link RaftError}. The outcome of a proposal is `unknown` once it was appended,
 * unless another entry was committed in its place.
 * - `OCTOPII_RAFT_NOT_LEADER`: This node is not the leader, or is transferring the leadership.
 *   Remedy: Retry on `details.leaderId`. If that is 0, call `waitForLeader`.
 * - `OCTOPII_RAFT_NOT_MEMBER`: This node was removed. Remedy: Use a member, or add the node again.
 * - `OCTOPII_RAFT_BUSY`: A queue is full, or `maxUncommittedBytes` is reached. Remedy: Retry later.
 * - `OCTOPII_RAFT_ENTRY_TOO_LARGE`: The command exceeds `maxEntryBytes`. Remedy: Split it.
 * - `OCTOPII_RAFT_CHANGE_REJECTED`: The membership change is invalid or not possible now. After
 *   `catchUpFailed`, the node remains a learner. Remedy: Resolve `details.rejection`, and retry.
 * - `OCTOPII_RAFT_TRANSFER_FAILED`: The target cannot lead or was not elected in time. It may still
 *   win if the outcome is `unknown`. Remedy: Check the leader, then retry.
 * - `OCTOPII_RAFT_SNAPSHOT_FAILED`: A snapshot failed, so the log keeps growing. Remedy: Fix
 *   `cause`.
 * - `OCTOPII_RAFT_LEADERSHIP_LOST`: Another leader replaced the proposal, or no quorum confirmed a
 *   membership change. Remedy: Retry if the outcome is `failed`.
 * - `OCTOPII_RAFT_TIMEOUT`: The deadline passed. Remedy: Check `outcome` before a retry.
 * - `OCTOPII_RAFT_STORAGE_INCONSISTENT`: Acknowledged entries are missing at startup. Remedy:
 *   Replace the node.
 * - `OCTOPII_RAFT_STOPPED`: The node was closed, or stopped by the error in `cause`. Remedy: Fix
 *   any cause, and reopen it.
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
