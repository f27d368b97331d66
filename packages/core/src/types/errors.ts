import { defineError, defineErrorGuard } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes that any call to a cluster can fail with. `@octopii/store` and its modules share them.
 * - `UNAVAILABLE`: no leader or quorum could be reached. Check `outcome`.
 * - `TIMEOUT`: the deadline passed. Check `outcome`. From `close()`, it usually means that the disk
 *   does not respond; the data directory stays locked until it does, or until the process ends.
 * - `BUSY`: a queue, a session or the node's memory budget is full. Retry later. If `outcome` is
 *   `unknown`, the command may have been applied and its response discarded.
 * - `TOO_LARGE`: a request, a value or a response exceeds its limit, usually `maxEntryBytes`.
 * - `NO_SPACE`: the command may grow the data, but the data has reached `maxDataBytes` or a voter
 *   is low on disk space. Retrying does not help until data is deleted or space is added.
 * - `CLOSED`: the node or client is closed, is not started yet, or has stopped on the error in
 *   `cause`.
 * - `NOT_MEMBER`: this node was removed from the cluster. Use a member, or add the node again.
 * - `HALTED`: the state machine halted at entry `details.index`. Fix the cause and restart the
 *   node, or skip the entry with `skipEntry` if every replica has halted there.
 * - `IDENTITY_REJECTED`: authentication between the client and the members failed
 *   (`details.rejections` lists each failure). Retrying does not help.
 * - `PERMISSION_DENIED`: the caller's role (`details.role`) or the member's `authorize` does not
 *   permit `details.operation`. Retrying does not help.
 * - `TOO_MANY_CLIENTS`: the members have reached `maxClients` and refused the connection.
 * - `STATE_MACHINE_MISMATCH`: the call, the data directory or the cluster is meant for a state
 *   machine or store with another name than the node's. Nothing was changed.
 * - `INTERNAL`: the member failed unexpectedly, for example in the state machine's `query` or in a
 *   storage engine. See `cause` or its log. Retrying does not help.
 */
export type CallErrorCode =
  | "OCTOPII_UNAVAILABLE"
  | "OCTOPII_TIMEOUT"
  | "OCTOPII_BUSY"
  | "OCTOPII_TOO_LARGE"
  | "OCTOPII_NO_SPACE"
  | "OCTOPII_CLOSED"
  | "OCTOPII_NOT_MEMBER"
  | "OCTOPII_HALTED"
  | "OCTOPII_IDENTITY_REJECTED"
  | "OCTOPII_PERMISSION_DENIED"
  | "OCTOPII_TOO_MANY_CLIENTS"
  | "OCTOPII_STATE_MACHINE_MISMATCH"
  | "OCTOPII_INTERNAL";

/**
 * The codes of {@link CoreError}: those of {@link CallErrorCode}, and
 * - `CONFIGURATION_INVALID`: an option or the credentials are invalid. `details.problems` lists
 *   every problem.
 * - `DATA_DIRECTORY_MISMATCH`: the data directory belongs to another node or cluster. A start
 *   that fails with it modifies nothing. A wiped node that created a second cluster stops with it.
 * - `DIRECTORY_UNUSABLE`: the data directory cannot be created, read or written. `cause` is the
 *   system error.
 * - `LOG_MISSING`: cluster recovery found that the node's log is missing, was replaced or is
 *   quarantined. The directory was not modified.
 * - `ADDRESS_IN_USE`: another program listens on the node's address.
 * - `CHANGE_REJECTED`: the membership change is invalid or not possible now. Nothing was changed.
 * - `TRANSFER_FAILED`: the target did not become the leader.
 * - `SESSION_EXPIRED`: the cluster has evicted the session, or the result of the command that was
 *   retried. Open a new session. If `outcome` is `unknown`, the command may have been applied.
 * - `SNAPSHOT_FAILED`: a snapshot could not be taken. No data is lost.
 * - `BACKUP_FAILED`: a backup could not be produced or written. `cause` has the reason.
 * - `BACKUP_INVALID`: the backup at `details.path` is unreadable, truncated or corrupt.
 */
export type CoreErrorCode =
  | CallErrorCode
  | "OCTOPII_CORE_CONFIGURATION_INVALID"
  | "OCTOPII_CORE_DATA_DIRECTORY_MISMATCH"
  | "OCTOPII_CORE_DIRECTORY_UNUSABLE"
  | "OCTOPII_CORE_LOG_MISSING"
  | "OCTOPII_CORE_ADDRESS_IN_USE"
  | "OCTOPII_CORE_CHANGE_REJECTED"
  | "OCTOPII_CORE_TRANSFER_FAILED"
  | "OCTOPII_CORE_SESSION_EXPIRED"
  | "OCTOPII_CORE_SNAPSHOT_FAILED"
  | "OCTOPII_CORE_BACKUP_FAILED"
  | "OCTOPII_CORE_BACKUP_INVALID";

/** An error from a node or client. Check its `code` with {@link isCoreError}. */
export interface CoreError extends CodedError {
  readonly code: CoreErrorCode;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link CoreError}. */
export const CoreError: CodedErrorClass<CoreError> = defineError("CoreError", {
  outcome: "failed",
  details: {},
});

/** Tests for a {@link CoreError}, optionally with a given code. Works across package copies. */
export const isCoreError: CodedErrorGuard<CoreError> = defineErrorGuard("CoreError");

/** Creates one `CONFIGURATION_INVALID` error that lists all `problems`. */
export function configurationError(problems: readonly string[], cause?: unknown): CoreError {
  const message = `Invalid configuration: ${problems.join("; ")}.`;
  return new CoreError("OCTOPII_CORE_CONFIGURATION_INVALID", message, {
    cause,
    details: { problems },
  });
}

/** Returns a TypeError if `value` is not a Uint8Array, otherwise null. For JavaScript callers. */
export function findBytesError(what: string, value: unknown): TypeError | null {
  if (value instanceof Uint8Array) return null;
  // An async method that throws must not also end the process with an unhandled rejection.
  if (value instanceof Promise) value.catch(() => undefined);
  const type = Array.isArray(value)
    ? "an array"
    : value instanceof Promise
      ? "a Promise"
      : typeof value;
  return new TypeError(`${what} must be a Uint8Array, got ${type}. Encode it first.`);
}

/**
 * Returns an error if a command is invalid, otherwise null. Checked before sending, so that every
 * node and client reports the same error.
 */
export function findCommandError(
  command: Uint8Array,
  maxEntryBytes: number,
  what = "The command",
): Error | null {
  const invalid = findBytesError(what, command);
  if (invalid !== null || command.length <= maxEntryBytes) return invalid;
  const message = `${what} is ${command.length} bytes, which exceeds maxEntryBytes (${maxEntryBytes}). Split it, or raise the limit on every node.`;
  return new CoreError("OCTOPII_TOO_LARGE", message);
}
