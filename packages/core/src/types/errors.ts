import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  Outcome,
} from "@octopii/interfaces";

/**
 * - `CONFIGURATION_INVALID`: the options contradict each other or the credentials; `details.problems` lists every problem.
 * - `DATA_DIRECTORY_MISMATCH`: the data directory belongs to another node or cluster. Nothing in it was changed.
 * - `DIRECTORY_UNUSABLE`: the data directory cannot be made, read or written; the system's own error is the `cause`.
 * - `LOG_MISSING`: the data directory is this node's, and its log is missing, another one, or has lost something in a repair. Nothing in
 *   it was changed. Or, on a node that runs: its leader knows it by another directory, and it stops.
 * - `IDENTITY_REFUSED`: the members that a client reached do not accept its identity, or it does not accept theirs; `details.refusals`
 *   lists them. Waiting does not help. Or the member's `authorize` keeps the caller from using the cluster.
 * - `ADDRESS_IN_USE`: another program listens there.
 * - `NOT_RUNNING`: the node is not started yet, closed, or has stopped on an error, in `cause`.
 * - `NOT_MEMBER`: this node was removed from the cluster; ask a member, or add it again.
 * - `UNAVAILABLE`: no leader, or no quorum, could be reached in time.
 * - `BUSY`: queues are full; try again later.
 * - `TIMEOUT`: the deadline passed while the outcome was open.
 * - `TOO_LARGE`: the command exceeds the limit of the cluster.
 * - `RESPONSE_TOO_LARGE`: the answer is larger than what nodes send to clients. A command, whose `outcome` is `unknown` then, was applied: to send it
 *   again gives no answer either.
 * - `CHANGE_REFUSED`: the membership cannot change like that, or not now; nothing was changed.
 * - `TRANSFER_FAILED`: leadership stayed, or went to another.
 * - `SESSION_EXPIRED`: the cluster has forgotten the session, for others were used since; open another. With an `outcome` of `unknown`, the
 *   command may have been applied before that.
 * - `SESSION_LIMIT_EXCEEDED`: the cluster keeps as many results for the session as it can; wait for the answers that are on their way.
 * - `RESULT_EVICTED`: the session does not keep the command that was to be sent again, so nobody can say any more whether it was applied.
 * - `HALTED`: this node's state machine has stopped at an entry, `details.index`; every replica will, unless it is mended, or the cluster skips
 *   that entry (`skipEntry`).
 * - `SNAPSHOT_FAILED`: no snapshot could be taken; nothing is lost.
 * - `INTERNAL`: the member that was asked failed in a way that nobody expected, such as an error in the state machine's `query`. Its log says more;
 *   to ask again brings the same.
 */
export type CoreErrorCode =
  | "OCTOPII_CORE_CONFIGURATION_INVALID"
  | "OCTOPII_CORE_DATA_DIRECTORY_MISMATCH"
  | "OCTOPII_CORE_DIRECTORY_UNUSABLE"
  | "OCTOPII_CORE_LOG_MISSING"
  | "OCTOPII_CORE_IDENTITY_REJECTED"
  | "OCTOPII_CORE_ADDRESS_IN_USE"
  | "OCTOPII_CORE_NOT_RUNNING"
  | "OCTOPII_CORE_NOT_MEMBER"
  | "OCTOPII_CORE_UNAVAILABLE"
  | "OCTOPII_CORE_BUSY"
  | "OCTOPII_CORE_TIMEOUT"
  | "OCTOPII_CORE_TOO_LARGE"
  | "OCTOPII_CORE_RESPONSE_TOO_LARGE"
  | "OCTOPII_CORE_CHANGE_REJECTED"
  | "OCTOPII_CORE_TRANSFER_FAILED"
  | "OCTOPII_CORE_SESSION_EXPIRED"
  | "OCTOPII_CORE_SESSION_LIMIT_EXCEEDED"
  | "OCTOPII_CORE_RESULT_EVICTED"
  | "OCTOPII_CORE_HALTED"
  | "OCTOPII_CORE_SNAPSHOT_FAILED"
  | "OCTOPII_CORE_INTERNAL";

/** Constructor options of {@link CoreError}. `outcome` defaults to `failed`. */
export type CoreErrorOptions = CodedErrorOptions;

/** An expected refusal by a node or a client. Test the `code`, best by {@link isCoreError}. */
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
export const isCoreError: CodedErrorGuard<CoreError> = defineErrorGuard({ name: "CoreError" });

/** One error for any number of problems with the options of a node or client. */
export function configurationError(problems: readonly string[], cause?: unknown): CoreError {
  const message = `The node cannot start like this: ${problems.join("; ")}.`;
  return new CoreError("OCTOPII_CORE_CONFIGURATION_INVALID", message, {
    cause,
    details: { problems },
  });
}

/** What is wrong with bytes that a caller gives, for those whom no type checker helps; null if nothing is. */
export function notBytes(what: string, value: unknown): TypeError | null {
  if (value instanceof Uint8Array) return null;
  return new TypeError(
    `${what} is a Uint8Array, not ${Array.isArray(value) ? "an array" : typeof value}; encode it first.`,
  );
}

/** The refusal of a command, or null: said before it is sent anywhere, so that every node says the same. */
export function validateCommand(command: Uint8Array, maxEntryBytes: number): Error | null {
  const misuse = notBytes("A command", command);
  if (misuse !== null || command.length <= maxEntryBytes) return misuse;
  const message = `The command has ${command.length} bytes, more than the ${maxEntryBytes} of maxEntryBytes; split it, or raise the limit on every node.`;
  return new CoreError("OCTOPII_CORE_TOO_LARGE", message);
}
