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
 * - `BUSY`: either side has too many concurrent transfers.
 * - `CORRUPT`: a checksum did not match. Nothing was published.
 * - `STORAGE_FAILED`: the receiver could not write, fsync or rename the file, or its sink failed.
 *   On the receiver, `cause` is the underlying error.
 * - `INTERRUPTED`: the stream or its connection was lost, or the transfer made no progress for
 *   `noProgressTimeoutMs`. Send again to resume.
 * - `CANCELLED`: the peer cancelled the transfer. The side that cancels gets its signal's reason.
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

/** Constructor options of {@link LaneError}. `outcome` defaults to `failed`. */
export type LaneErrorOptions = CodedErrorOptions;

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

/** The class of {@link LaneError}. */
export const LaneError: CodedErrorClass<LaneError> = defineError("LaneError", {
  outcome: "failed",
  details: {},
});

/** Tests for a {@link LaneError}, optionally with a given code. Works across package copies. */
export const isLaneError: CodedErrorGuard<LaneError> = defineErrorGuard("LaneError");
