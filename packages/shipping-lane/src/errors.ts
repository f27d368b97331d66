import {
  copyError,
  defineError,
  defineErrorGuard,
  findPermissionRemedy,
  quoteStart,
} from "@octopii/common";
import type {
  CodedError,
  CodedErrorClass,
  CodedErrorGuard,
  CodedErrorOptions,
  Outcome,
} from "@octopii/interfaces";

/**
 * The codes of {@link LaneError}. The side that cancels a transfer gets its signal's reason
 * instead.
 * - `OCTOPII_LANE_SOURCE_FAILED`: The source is unreadable or not a regular file, or its stream
 *   threw. Remedy: Fix the sender's `cause`.
 * - `OCTOPII_LANE_SOURCE_CHANGED`: The file changed during the transfer, or the buffer was
 *   detached. Remedy: Send it again, or send a copy.
 * - `OCTOPII_LANE_NAME_INVALID`: The name is unsafe, or it or the metadata is invalid or too long.
 *   Remedy: Change or shorten it.
 * - `OCTOPII_LANE_REJECTED`: The peer rejected the offer, the request or a symbolic link. Remedy:
 *   Resolve its reason, which is in the message.
 * - `OCTOPII_LANE_TOO_LARGE`: The size exceeds the receiver's limit. Remedy: Raise its `maxBytes`.
 * - `OCTOPII_LANE_EXISTS`: The destination has different content, or is not a regular file.
 *   Remedy: Use another path, or `replace` for a regular file.
 * - `OCTOPII_LANE_BUSY`: Too many transfers are queued or held in memory, or another call is
 *   completing the same directory. Remedy: Retry later, or raise the limit in the message.
 * - `OCTOPII_LANE_CORRUPT`: A checksum did not match, and nothing was published, or a directory
 *   lacks its earlier batches. Remedy: Send again, and save all batches to one path.
 * - `OCTOPII_LANE_STORAGE_FAILED`: The receiver's disk, sink or offer handler failed. Remedy:
 *   Fix the receiver's `cause`, and check `outcome`.
 * - `OCTOPII_LANE_INTERRUPTED`: The stream was lost, or `noProgressTimeoutMs` or
 *   `handlerTimeoutMs` passed. Remedy: Send again to resume.
 * - `OCTOPII_LANE_CANCELLED`: The peer canceled the transfer. Remedy: Send again if it is still
 *   needed.
 * - `OCTOPII_LANE_PROTOCOL`: The peer violated the protocol, or requires an unsupported feature.
 *   Remedy: Run compatible releases.
 * - `OCTOPII_LANE_CLOSED`: Either lane was closed. Remedy: Send again between open lanes.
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
  return copyError(error, { details: { ...error.details, ...extra } });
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

/** Longer text is not a valid path on Linux. */
const maxPathChars = 4_096;

/** Returns a path for use in messages. Only one that cannot exist is abbreviated. */
export function abbreviatePath(path: string): string {
  return path.length <= maxPathChars ? path : quoteStart(path);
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
  const remedy = findPermissionRemedy(cause) ?? "Check the disk and its free space";
  const message = `Failed to ${action} ${abbreviatePath(path)} (${code}). ${remedy}.`;
  return createLocalError(
    "OCTOPII_LANE_STORAGE_FAILED",
    message,
    `the receiver could not store it (${code})`,
    { cause, outcome },
  );
}

/** The error for a destination that may not be replaced. */
export function createExistsError(
  path: string,
  problem = "already exists. Choose another path, or repeat the transfer with the 'replace' option",
): LaneError {
  const reason = "a file with that name already exists";
  return createLocalError("OCTOPII_LANE_EXISTS", `${path} ${problem}.`, reason);
}

/** The codes with which a file system refuses to replace one file, such as an immutable one. */
const irreplaceableCodes = ["EACCES", "EPERM", "EBUSY", "ETXTBSY", "EISDIR"];

/**
 * Returns `EXISTS` if the entry at `path` refused to be replaced, and `cause` otherwise. Unlike a
 * failure of the disk, that does not stop the other entries of a directory.
 */
export function asReplaceError(path: string, cause: unknown): unknown {
  const code = getSystemCode(cause);
  if (!irreplaceableCodes.includes(code)) return cause;
  return createLocalError(
    "OCTOPII_LANE_EXISTS",
    `${path} cannot be replaced (${code}). Check its owner and flags, and whether it is in use.`,
    `the existing file cannot be replaced (${code})`,
    { cause },
  );
}

/** Like {@link createStorageError}, but `NAME_INVALID` if the file system refused the name. */
export function createPathError(path: string, action: string, cause: unknown): LaneError {
  const code = getSystemCode(cause);
  if (code !== "ENAMETOOLONG" && code !== "EILSEQ") return createStorageError(path, action, cause);
  return createLocalError(
    "OCTOPII_LANE_NAME_INVALID",
    `The file system cannot store the name ${abbreviatePath(path)} (${code}). Choose another name.`,
    `the receiver's file system cannot store the name (${code})`,
    { cause },
  );
}

export const createClosedError = (): LaneError =>
  createLocalError(
    "OCTOPII_LANE_CLOSED",
    "The shipping lane is closed. Create a new one.",
    "its shipping lane was closed",
  );

/** The error for a directory that is accepted without `recursive`. */
export function createDirectoryError(name: string): LaneError {
  const message = `'${name}' is a directory. Accept it with saveTo(path, { recursive: true }).`;
  return createLocalError("OCTOPII_LANE_REJECTED", message, "it does not accept directories");
}

/** The error for content above `maxBytes`. */
export function createTooLargeError(
  name: string,
  size: number | null,
  maxBytes: number,
): LaneError {
  const bytes = size ?? `more than ${maxBytes}`;
  const message = `'${name}' is ${bytes} bytes, which exceeds the limit of ${maxBytes}. Raise maxBytes to accept it.`;
  return createLocalError(
    "OCTOPII_LANE_TOO_LARGE",
    message,
    `its size of ${bytes} bytes exceeds the limit of ${maxBytes}; raise maxBytes in the receiver's call`,
    {
      details: { size, maxBytes },
    },
  );
}
