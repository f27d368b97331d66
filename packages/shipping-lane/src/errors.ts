import { defineError, defineErrorGuard } from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  Outcome,
} from "@octopii/interfaces";

/**
 * The code of a {@link LaneError}, after the prefix `OCTOPII_LANE_`:
 *
 * - `SOURCE_FAILED`: the source is missing, unreadable or not a regular file. On the sender,
 *   `cause` is the system error.
 * - `SOURCE_CHANGED`: the file was modified or replaced during the transfer. Nothing was published.
 * - `NAME_INVALID`: the name or metadata is invalid or too long, or the name could escape its
 *   directory.
 * - `REJECTED`: the receiver rejected the offer. The message contains its reason.
 * - `TOO_LARGE`: the size exceeds the receiver's limit. Nothing was allocated.
 * - `EXISTS`: the destination file exists, is being received, or is not a regular file.
 * - `BUSY`: either side has too many queued transfers.
 * - `CORRUPT`: a checksum did not match. Nothing was published.
 * - `STORAGE_FAILED`: the receiver could not write, fsync or rename the file, or its sink failed.
 *   On the receiver, `cause` is the underlying error.
 * - `INTERRUPTED`: the stream or its connection was lost, or the transfer made no progress for
 *   `noProgressTimeoutMs`. Send again to resume.
 * - `CANCELLED`: the peer canceled the transfer. The side that cancels gets its signal's reason.
 * - `PROTOCOL`: the peer violated the protocol, or requires an unsupported feature or hash.
 * - `CLOSED`: the shipping lane on either side was closed.
 */
export type LaneErrorCode =
  | "OCTOPII_LANE_SOURCE_FAILED"
  | "OCTOPII_LANE_SOURCE_CHANGED"
  | "OCTOPII_LANE_NAME_INVALID"
  | "OCTOPII_LANE_REJECTED"
  | "OCTOPII_LANE_TOO_LARGE"
  | "OCTOPII_LANE_EXISTS"
  | "OCTOPII_LANE_BUSY"
  | "OCTOPII_LANE_CORRUPT"
  | "OCTOPII_LANE_STORAGE_FAILED"
  | "OCTOPII_LANE_INTERRUPTED"
  | "OCTOPII_LANE_CANCELLED"
  | "OCTOPII_LANE_PROTOCOL"
  | "OCTOPII_LANE_CLOSED";

/** The error of a failed transfer. Use {@link isLaneError} to test for it. */
export interface LaneError extends CodedError {
  readonly code: LaneErrorCode;
  /**
   * `failed`: the receiver published nothing. `unknown`: it may have published the complete,
   * verified content. It never publishes part of it.
   */
  readonly outcome: Outcome;
  /** Where known: `peer`, `name`, `bytes` (transferred so far) and `durationMs`. */
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link LaneError}. `outcome` defaults to `failed`. */
export const LaneError: CodedErrorClass<LaneError> = defineError("LaneError", {
  outcome: "failed",
  details: {},
});

/** Tests for a {@link LaneError}, optionally with a given code. Works across package copies. */
export const isLaneError: CodedErrorGuard<LaneError> = defineErrorGuard("LaneError");

/**
 * Copies a {@link LaneError} and adds details. Other values, such as abort reasons, pass through.
 */
export function withDetails(error: unknown, extra: Readonly<Record<string, unknown>>): unknown {
  if (!(error instanceof LaneError)) return error;
  const { code, message, outcome, cause, details } = error;
  return new LaneError(code, message, { outcome, cause, details: { ...details, ...extra } });
}

/**
 * Creates an error whose message and cause stay local, because they may contain paths.
 * @param reason - The explanation that is sent to the peer instead.
 */
export function createLocalError(
  code: LaneErrorCode,
  message: string,
  reason: string,
  options: CodedErrorOptions = {},
): LaneError {
  return new LaneError(code, message, { ...options, details: { ...options.details, reason } });
}

/** Returns the system error code, such as `ENOENT`, for use in messages. */
export function getSystemCode(error: unknown): string {
  const { code } = error as { code?: unknown };
  return typeof code === "string" ? code : "no code";
}

/**
 * Creates a `STORAGE_FAILED` error. The peer sees the system error code but not the path.
 * @param action - The operation that failed, such as `write`.
 */
export function createStorageError(
  path: string,
  action: string,
  cause: unknown,
  outcome: "failed" | "unknown" = "failed",
): LaneError {
  const code = getSystemCode(cause);
  const message = `Failed to ${action} ${path} (${code}). Check the disk and its free space.`;
  return createLocalError(
    "OCTOPII_LANE_STORAGE_FAILED",
    message,
    `the receiver could not store it (${code})`,
    { cause, outcome },
  );
}
