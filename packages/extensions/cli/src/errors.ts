import {
  defineError,
  defineErrorGuard,
  describeCause,
  getErrorCode,
  getErrorMessage,
  getMessageWithCause,
} from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
} from "@octopii/interfaces";

/**
 * The codes of {@link CliError}:
 * - `OCTOPII_CLI_INVALID_INPUT`: An argument, file, directory or port is unusable. Remedy: Correct
 *   it; see `--help`.
 * - `OCTOPII_CLI_UNAVAILABLE`: The cluster or a file's receiver did not respond in time. Remedy:
 *   Check the addresses and the processes.
 * - `OCTOPII_CLI_FAILED`: Something else failed, such as a lookup or a lock. Remedy: Resolve the
 *   cause in the message.
 */
export type CliErrorCode =
  "OCTOPII_CLI_INVALID_INPUT" | "OCTOPII_CLI_UNAVAILABLE" | "OCTOPII_CLI_FAILED";

/** An error thrown by this package. Test for it with {@link isCliError}. */
export interface CliError extends CodedError {
  readonly code: CliErrorCode;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link CliError}. */
export const CliError: CodedErrorClass<CliError> = defineError("CliError", { details: {} });

/** Tests for a {@link CliError}, optionally with a given code. Works across package copies. */
export const isCliError: CodedErrorGuard<CliError> = defineErrorGuard("CliError");

/** Creates an `OCTOPII_CLI_INVALID_INPUT` error, for which the command exits with 2. */
export function inputError(message: string, options?: CodedErrorOptions): CliError {
  return new CliError("OCTOPII_CLI_INVALID_INPUT", message, options);
}

/** Creates an `OCTOPII_CLI_INVALID_INPUT` error whose message refers the user to `--help`. */
export function usageError(problem: string): CliError {
  return inputError(`${problem.replace(/\.$/, "")}; add --help for usage.`);
}

/** Creates an `OCTOPII_CLI_FAILED` error, for which the command exits with 1. */
export function failedError(message: string, options?: CodedErrorOptions): CliError {
  return new CliError("OCTOPII_CLI_FAILED", message, options);
}

/** Whether an error is from any Octopii package. */
const isOctopiiError = (error: unknown): error is CodedError =>
  error instanceof Error && String(getErrorCode(error)).startsWith("OCTOPII_");

/**
 * Runtime failures, as opposed to invalid input. The same command may succeed once the cluster or
 * machine is fixed.
 */
const runtimeCodes: ReadonlySet<string> = new Set([
  "OCTOPII_CLI_FAILED",
  "OCTOPII_CLI_UNAVAILABLE",
  "OCTOPII_COORDINATION_NOT_HELD",
  "OCTOPII_TIMEOUT",
  "OCTOPII_CORE_BACKUP_FAILED",
  "OCTOPII_CORE_BACKUP_INVALID",
  "OCTOPII_CORE_FILE_LOST",
  "OCTOPII_CORE_FILE_NOT_FOUND",
  "OCTOPII_BUSY",
  "OCTOPII_NO_SPACE",
  "OCTOPII_TOO_MANY_CLIENTS",
  "OCTOPII_CORE_CHANGE_REJECTED",
  "OCTOPII_HANDLER_FAILED",
  "OCTOPII_SCHEMA_MISMATCH",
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
  "OCTOPII_LANE_INTERRUPTED",
  "OCTOPII_LANE_EXISTS",
  "OCTOPII_LANE_PROTOCOL",
  "OCTOPII_LANE_REJECTED",
  "OCTOPII_LANE_SOURCE_CHANGED",
  "OCTOPII_LANE_STORAGE_FAILED",
  "OCTOPII_LANE_TOO_LARGE",
  "OCTOPII_STORE_INDEX_NOT_READY",
  "OCTOPII_STORE_MIGRATION_FAILED",
  "OCTOPII_STORE_REVISION_UNAVAILABLE",
  "OCTOPII_WALRUS_IO_FAILED",
  "OCTOPII_WALRUS_POISONED",
]);

/**
 * Returns 2 for invalid input, including files, directories and certificates that a node rejects,
 * and 1 for all other errors.
 */
export function getExitCode(error: unknown): 1 | 2 {
  if (!isOctopiiError(error)) return 1;
  return error.outcome === "unknown" || runtimeCodes.has(error.code) ? 1 : 2;
}

/** Formats an error for stderr: one line for an expected error, and the stack trace for a bug. */
export function describeError(error: unknown): string {
  if (!(error instanceof Error)) return getErrorMessage(error);
  // A message about invalid input already explains its cause in the user's terms.
  if (getExitCode(error) === 2) return oneLine(error.message);
  if (isOctopiiError(error) || isSystemError(error)) return oneLine(getMessageWithCause(error));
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

/** Converts the `RangeError` for an invalid cluster or client name into a usage error. */
export async function withUsageErrors<T>(create: () => Promise<T>): Promise<T> {
  try {
    return await create();
  } catch (error) {
    if (error instanceof RangeError) throw usageError(error.message);
    throw error;
  }
}
