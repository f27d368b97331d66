import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link RaftServerError}.
 * - `OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH`: The directory does not match the node, its
 *   cluster, its kind of log or its backup. Remedy: Check the path, the mount and the ID, then
 *   follow the message.
 * - `OCTOPII_RAFT_SERVER_DIRECTORY_UNUSABLE`: The data directory cannot be created, read or
 *   written. Remedy: Fix the system error in `cause`.
 * - `OCTOPII_RAFT_SERVER_LOG_MISSING`: Recovery found the log missing, replaced or quarantined, and
 *   changed nothing. Remedy: Follow the message, or use another survivor or a backup.
 * - `OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH`: `members` or `join` contradicts the cluster in the data
 *   directory, and could lead to a second cluster. No data was deleted. Remedy: Set the options as
 *   the message says.
 */
export type RaftServerErrorCode =
  | "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH"
  | "OCTOPII_RAFT_SERVER_DIRECTORY_UNUSABLE"
  | "OCTOPII_RAFT_SERVER_LOG_MISSING"
  | "OCTOPII_RAFT_SERVER_MEMBERS_MISMATCH";

/** An error from starting or recovering a member. Check it with {@link isRaftServerError}. */
export interface RaftServerError extends CodedError {
  readonly code: RaftServerErrorCode;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link RaftServerError}. */
export const RaftServerError: CodedErrorClass<RaftServerError> = defineError("RaftServerError", {
  outcome: "failed",
  details: {},
});

/** Tests for a {@link RaftServerError}, optionally with a given code. */
export const isRaftServerError: CodedErrorGuard<RaftServerError> =
  defineErrorGuard("RaftServerError");

/** Creates a `DATA_DIRECTORY_MISMATCH` error. */
export function mismatchError(message: string, cause?: unknown): RaftServerError {
  return new RaftServerError("OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH", message, { cause });
}

/** Creates a `LOG_MISSING` error. */
export function logMissingError(message: string, cause?: unknown): RaftServerError {
  return new RaftServerError("OCTOPII_RAFT_SERVER_LOG_MISSING", message, { cause });
}
