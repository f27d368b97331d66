import { defineError, defineErrorGuard, describeCause, getMessageWithCause } from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard } from "@octopii/interfaces";

/**
 * The codes of {@link CliError}, each prefixed with `OCTOPII_CLI_`:
 *
 * - `USAGE`: the command line is invalid.
 * - `CONFIGURATION_INVALID`: a configuration file is invalid. `details.problems` lists all
 *   problems.
 * - `DIRECTORY_UNUSABLE`: a directory is corrupt, in use or unwritable, or contains a different
 *   cluster.
 * - `ADDRESS_IN_USE`: another program is using a required port.
 * - `NODE_REJECTED`: a node did not start because it rejected its configuration or data directory.
 * - `NODE_FAILED`: a node's process exited unexpectedly.
 * - `NO_LEADER`: the cluster did not elect a leader in time.
 * - `NO_QUORUM`: the cluster did not respond in time.
 * - `NO_SUCH_KEY`: the key does not exist.
 * - `COMPARE_FAILED`: the condition of a write did not hold, so nothing was changed.
 * - `LOCK_LOST`: the lock may have been lost while its command was running.
 * - `UNREACHABLE`: the receiver of a file could not be reached.
 * - `INTERRUPTED`: a signal interrupted the command.
 */
export type CliErrorCode =
  | "OCTOPII_CLI_USAGE"
  | "OCTOPII_CLI_CONFIGURATION_INVALID"
  | "OCTOPII_CLI_DIRECTORY_UNUSABLE"
  | "OCTOPII_CLI_ADDRESS_IN_USE"
  | "OCTOPII_CLI_NODE_REJECTED"
  | "OCTOPII_CLI_NODE_FAILED"
  | "OCTOPII_CLI_NO_LEADER"
  | "OCTOPII_CLI_NO_QUORUM"
  | "OCTOPII_CLI_NO_SUCH_KEY"
  | "OCTOPII_CLI_COMPARE_FAILED"
  | "OCTOPII_CLI_LOCK_LOST"
  | "OCTOPII_CLI_UNREACHABLE"
  | "OCTOPII_CLI_INTERRUPTED";

/** An error thrown by this package. Test for it with {@link isCliError}. */
export interface CliError extends CodedError {
  readonly code: CliErrorCode;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link CliError}. */
export const CliError: CodedErrorClass<CliError> = defineError("CliError", { details: {} });

/** Tests for a {@link CliError}, optionally with a given code. Works across package copies. */
export const isCliError: CodedErrorGuard<CliError> = defineErrorGuard({
  codePrefix: "OCTOPII_CLI_",
});

/** Returns the code of an error from any Octopii package, or null for other errors. */
function getErrorCode(error: unknown): string | null {
  if (!(error instanceof Error) || !("code" in error) || typeof error.code !== "string")
    return null;
  return error.code.startsWith("OCTOPII_") ? error.code : null;
}

/**
 * Runtime failures, as opposed to invalid input. The same command may succeed once the cluster or
 * machine is fixed.
 */
const runtimeCodes: ReadonlySet<string> = new Set([
  "OCTOPII_CLI_NODE_FAILED",
  "OCTOPII_CLI_NO_LEADER",
  "OCTOPII_CLI_NO_QUORUM",
  "OCTOPII_CLI_NO_SUCH_KEY",
  "OCTOPII_CLI_COMPARE_FAILED",
  "OCTOPII_CLI_LOCK_LOST",
  "OCTOPII_CLI_UNREACHABLE",
  "OCTOPII_CLI_INTERRUPTED",
  "OCTOPII_COORDINATION_NOT_HELD",
  "OCTOPII_TIMEOUT",
  "OCTOPII_CORE_BACKUP_FAILED",
  "OCTOPII_CORE_BACKUP_INVALID",
  "OCTOPII_BUSY",
  "OCTOPII_NO_SPACE",
  "OCTOPII_TOO_MANY_CLIENTS",
  "OCTOPII_CORE_CHANGE_REJECTED",
  "OCTOPII_HALTED",
  "OCTOPII_INTERNAL",
  "OCTOPII_CORE_SESSION_EXPIRED",
  "OCTOPII_CLOSED",
  "OCTOPII_CORE_REJECTED",
  "OCTOPII_CORE_SNAPSHOT_FAILED",
  "OCTOPII_CORE_TRANSFER_FAILED",
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_LANE_BUSY",
  "OCTOPII_LANE_CANCELLED",
  "OCTOPII_LANE_CLOSED",
  "OCTOPII_LANE_CORRUPT",
  "OCTOPII_LANE_DISCONNECTED",
  "OCTOPII_LANE_EXISTS",
  "OCTOPII_LANE_PROTOCOL",
  "OCTOPII_LANE_REJECTED",
  "OCTOPII_LANE_SOURCE_CHANGED",
  "OCTOPII_LANE_STORAGE_FAILED",
  "OCTOPII_LANE_TIMEOUT",
  "OCTOPII_LANE_TOO_LARGE",
  "OCTOPII_LANE_UNSUPPORTED",
  "OCTOPII_STORE_HANDLER_FAILED",
  "OCTOPII_STORE_REVISION_UNAVAILABLE",
  "OCTOPII_STORE_SCHEMA_MISMATCH",
  "OCTOPII_WALRUS_IO_FAILED",
  "OCTOPII_WALRUS_POISONED",
]);

/**
 * Returns 2 for invalid input, including files, directories and certificates that a node rejects,
 * and 1 for all other errors.
 */
export function getExitCode(error: unknown): 1 | 2 {
  const code = getErrorCode(error);
  const mayHaveRun = Object(error).outcome === "unknown";
  return code === null || mayHaveRun || runtimeCodes.has(code) ? 1 : 2;
}

/** Formats an error for stderr: one line for an expected error, and the stack trace for a bug. */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  // A message about invalid input already explains its cause in the user's terms.
  if (getExitCode(error) === 2) return oneLine(error.message);
  if (getErrorCode(error) !== null || isSystemError(error))
    return oneLine(getMessageWithCause(error));
  const cause = error.cause === undefined ? "" : `\nCause: ${describeCause(error.cause)}`;
  return `${error.stack ?? error.message}${cause}`;
}

/**
 * Whether this is an operating system error, such as EACCES. Its message already names the path.
 */
function isSystemError(error: Error): boolean {
  return "syscall" in error && "errno" in error;
}

/** Replaces line breaks with spaces. */
export function oneLine(text: string): string {
  return text.replace(/\s*[\r\n]+\s*/g, " ").trim();
}
