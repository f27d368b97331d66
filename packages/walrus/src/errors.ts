import {
  defineError,
  defineErrorGuard,
  findPermissionRemedy,
  getErrorCode,
  getErrorMessage,
} from "@octopii/common";
import type { CodedError, CodedErrorClass, CodedErrorGuard, Outcome } from "@octopii/interfaces";

/**
 * The codes of {@link WalrusError}: `OCTOPII_INVALID_ARGUMENT` for invalid options, a back
 * truncation below the topic's first index or a front truncation beyond a cursor, and
 * - `OCTOPII_WALRUS_CORRUPT`: Durable data is corrupt or missing. `details` has the `file`,
 *   `offset` and `problem`. Remedy: Restore a backup, or run `octopii wal repair`.
 * - `OCTOPII_WALRUS_UNSUPPORTED_VERSION`: This release cannot read the format. Remedy: Run the
 *   release that wrote the log, or a newer one.
 * - `OCTOPII_WALRUS_WRONG_LOG`: `details.found` is not `expectedLogId`. `details.lostData` says
 *   whether a repair lost data. Remedy: Check the path and the mount, or restore the log.
 * - `OCTOPII_WALRUS_REPAIR_INTERRUPTED`: A repair did not finish. Remedy: Run it again.
 * - `OCTOPII_WALRUS_DATA_LOSS`: A repair may have lost entries of `details.topic`. Remedy: Restore
 *   a backup. Unless it is a Raft log, you can instead run `octopii wal repair --accept-loss`.
 * - `OCTOPII_WALRUS_LOCKED`: Another open log owns the directory. Remedy: Close the owner that the
 *   message names.
 * - `OCTOPII_WALRUS_IO_FAILED`: A file operation failed with `cause`. Remedy: Check `outcome` and
 *   the disk, then reopen the log.
 * - `OCTOPII_WALRUS_POISONED`: An earlier write or fsync failed. Remedy: Fix `cause`, then close
 *   and reopen the log.
 * - `OCTOPII_WALRUS_CLOSED`: The log is closed, or the cursor was dropped or its topic deleted.
 *   Remedy: Open it again.
 * - `OCTOPII_WALRUS_BUSY`: `maxQueuedBytes` is reached. Remedy: Retry after some appends have
 *   resolved, or raise the limit.
 * - `OCTOPII_WALRUS_FULL`: The log is at `maxDiskBytes`, or a queue's volume is nearly full.
 *   Remedy: Consume entries, call `truncateFront()`, raise the limit or free disk space.
 *   First fix any `cause`, which prevented reclaiming.
 * - `OCTOPII_WALRUS_LIMIT_EXCEEDED`: A size or count exceeds the limit in the message. Remedy:
 *   Split the data, use fewer topics or cursors, or close a cursor's gaps.
 * - `OCTOPII_WALRUS_TRUNCATED`: The entry was dropped, or its topic deleted. Remedy: Read from
 *   `details.first`.
 */
export type WalrusErrorCode =
  | "OCTOPII_WALRUS_CORRUPT"
  | "OCTOPII_WALRUS_UNSUPPORTED_VERSION"
  | "OCTOPII_WALRUS_WRONG_LOG"
  | "OCTOPII_WALRUS_REPAIR_INTERRUPTED"
  | "OCTOPII_WALRUS_DATA_LOSS"
  | "OCTOPII_WALRUS_LOCKED"
  | "OCTOPII_WALRUS_IO_FAILED"
  | "OCTOPII_WALRUS_POISONED"
  | "OCTOPII_WALRUS_CLOSED"
  | "OCTOPII_WALRUS_BUSY"
  | "OCTOPII_WALRUS_FULL"
  | "OCTOPII_WALRUS_LIMIT_EXCEEDED"
  | "OCTOPII_WALRUS_TRUNCATED"
  | "OCTOPII_INVALID_ARGUMENT";

/** The error of this package. Test it with {@link isWalrusError}, not with `instanceof`. */
export interface WalrusError extends CodedError {
  readonly code: WalrusErrorCode;
}

/** The class of {@link WalrusError}. */
export const WalrusError: CodedErrorClass<WalrusError> = defineError("WalrusError");

/** Tests for a {@link WalrusError}, optionally with a given code. Works across package copies. */
export const isWalrusError: CodedErrorGuard<WalrusError> = defineErrorGuard("WalrusError");

const restore =
  "Nothing was changed. Restore the directory from a backup, or rebuild the log from another copy of its data.";

/** Reports corruption of data that was once durable. */
export function corruptionError(
  file: string,
  offset: number,
  problem: string,
  remedy: string = restore,
): WalrusError {
  return new WalrusError(
    "OCTOPII_WALRUS_CORRUPT",
    `${file} is corrupt at offset ${offset}: ${problem}. ${remedy}`,
    {
      details: { file, offset, problem },
    },
  );
}

/**
 * Reports a missing segment.
 * @param why - the evidence that it should exist, as a clause without a full stop.
 */
export function missingFileError(file: string, why: string): WalrusError {
  const problem = `the file is missing: ${why}`;
  return new WalrusError("OCTOPII_WALRUS_CORRUPT", `${file} is missing: ${why}. ${restore}`, {
    details: { file, offset: 0, problem },
  });
}

/** Reports a file format that this release cannot read. */
export function unsupportedVersionError(file: string, what: string): WalrusError {
  const message = `${file} has ${what}, which this release cannot read. Open it with the release that wrote it, or a newer one.`;
  return new WalrusError("OCTOPII_WALRUS_UNSUPPORTED_VERSION", message, { details: { file } });
}

/**
 * Reports an `expectedLogId` mismatch.
 * @param found - the ID of the log in the directory, or null if there is none.
 * @param lostData - whether that log got its ID from a repair that lost data.
 */
export function wrongLogError(
  directory: string,
  expected: string,
  found: string | null,
  lostData = false,
): WalrusError {
  const why = lostData ? " (a repair lost some of its data)" : "";
  const fact =
    found === null
      ? `There is no log in ${directory}`
      : `The log in ${directory} is ${found}${why}`;
  const message = `${fact}, but log ${expected} was expected. Nothing was changed. Check the path and that its disk is mounted, or restore that log.`;
  return new WalrusError("OCTOPII_WALRUS_WRONG_LOG", message, {
    outcome: "failed",
    details: { directory, expected, found, lostData },
  });
}

/** Advice for each system error code. */
const remedies: ReadonlyMap<unknown, string> = new Map([
  ["ENOSPC", "Free disk space"],
  ["EDQUOT", "Free disk space or raise the quota"],
  ["EMFILE", "Raise the process's open file limit (ulimit -n) or close some files"],
  ["ENFILE", "Raise the system's open file limit or close some files"],
  ["EACCES", "Give this process read and write permission"],
  ["EPERM", "Give this process read and write permission"],
  ["EROFS", "Remount the file system read-write"],
  ["ESTALE", "Stop the program that changes or uses the directory"],
  ["ENOTDIR", "Check the path"],
  ["ENOENT", "Check the path, and that its disk is mounted"],
]);

/**
 * Reports a failed file operation.
 * @param operation - the operation, such as `write to`.
 */
export function ioError(
  operation: string,
  path: string,
  cause: unknown,
  outcome?: Outcome,
): WalrusError {
  const why = getErrorMessage(cause).replace(/\.$/, "");
  const remedy =
    remedies.get(getErrorCode(cause)) ?? findPermissionRemedy(cause) ?? "Check the disk";
  // A failed read or open can be retried. A failed write or close requires reopening the log.
  const next = outcome === undefined ? "try again" : "open the log again";
  const message = `Could not ${operation} ${path}: ${why}. ${remedy}, then ${next}.`;
  return new WalrusError("OCTOPII_WALRUS_IO_FAILED", message, {
    cause,
    details: { path },
    ...(outcome && { outcome }),
  });
}

/** Returns a {@link WalrusError} unchanged, and wraps any other error as an I/O error. */
export function asWalrusError(error: unknown, operation: string, path: string): WalrusError {
  return isWalrusError(error) ? error : ioError(operation, path, error);
}

/**
 * Returns null for a corruption error and rethrows any other. The data behind a failed read may be
 * intact, and a repair that treated it as corrupt would discard it.
 */
export function nullIfCorrupt(error: unknown): null {
  requireCorruption(error);
  return null;
}

/** Reports a call that was rejected, without any effect, because it exceeds a limit. */
export function limitError(message: string): WalrusError {
  return new WalrusError("OCTOPII_WALRUS_LIMIT_EXCEEDED", message, { outcome: "failed" });
}

/** Reports that a reader cannot continue at `from`. `first` is the topic's first index. */
export function truncatedError(
  message: string,
  details: { topic: string; from: number; first: number },
): WalrusError {
  return new WalrusError("OCTOPII_WALRUS_TRUNCATED", message, { details });
}

/** Returns a corruption error and rethrows any other. */
export function requireCorruption(error: unknown): WalrusError {
  if (isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) return error;
  throw error;
}

/** Creates a `TypeError` or `RangeError` with the code and outcome of an invalid argument. */
export function createArgumentError(Kind: new (message: string) => Error, message: string): Error {
  return Object.assign(new Kind(message), { code: "OCTOPII_INVALID_ARGUMENT", outcome: "failed" });
}
