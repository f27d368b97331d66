import type { CodedError, Outcome } from "@octopii/interfaces";

/** Every condition that this package reports by a code. */
export type WalrusErrorCode =
  /** Bytes that were once durable are corrupt or missing. Nothing was changed. `details`: `file`, `offset`, `problem`. */
  | "OCTOPII_WALRUS_CORRUPT"
  /** The files were written by a release that this one does not know. Nothing was changed. */
  | "OCTOPII_WALRUS_UNSUPPORTED_VERSION"
  /** `expectedLogId` was given, and the directory holds no log or another one. Nothing was changed. `details`: `directory`, `expected`, `found`, `lostData`. */
  | "OCTOPII_WALRUS_WRONG_LOG"
  /** Another process, or another log in this one, has the directory. */
  | "OCTOPII_WALRUS_LOCKED"
  /** A file operation failed; `cause` is the system's error. `outcome` says whether the records may be on disk all the same. */
  | "OCTOPII_WALRUS_IO_FAILED"
  /** An earlier write or sync failed, so the log takes nothing until it is opened anew. */
  | "OCTOPII_WALRUS_POISONED"
  /** The log is closed or closing. */
  | "OCTOPII_WALRUS_CLOSED"
  /** More bytes wait for the disk than `maxQueuedBytes` allows. Try again when some appends have resolved. */
  | "OCTOPII_WALRUS_BUSY"
  /**
   * The log is at `maxDiskBytes`, and no room is being given back. Truncate topics at their front. `details.usedBytes`. If there was something to
   * give back and that failed, `cause` says why; the next append tries again.
   */
  | "OCTOPII_WALRUS_FULL"
  /** A record, a batch or a topic's name is over its limit. */
  | "OCTOPII_WALRUS_TOO_LARGE"
  /** The log already has `maxTopics` topics. */
  | "OCTOPII_WALRUS_TOO_MANY_TOPICS"
  /** The log already has `maxCursors` cursors. */
  | "OCTOPII_WALRUS_TOO_MANY_CURSORS"
  /** The cursor was dropped. Its place is not stored any more; a new one of its name begins anew. */
  | "OCTOPII_WALRUS_CURSOR_DROPPED"
  /** An index that the topic can never have: below what front truncation removed, or beyond the safe integers. */
  | "OCTOPII_WALRUS_OUT_OF_RANGE"
  /** The entry was removed by front truncation. `details.first` is the lowest index that is left. */
  | "OCTOPII_WALRUS_TRUNCATED"
  /** Options that cannot work; the message lists all problems. */
  | "OCTOPII_WALRUS_INVALID_OPTIONS";

/** What an error carries besides its code and sentence. */
export interface WalrusErrorExtras {
  readonly outcome?: Outcome;
  readonly details?: Readonly<Record<string, unknown>>;
  readonly cause?: unknown;
}

/** The error of this package. Test it with {@link isWalrusError}, not with `instanceof`. */
export class WalrusError extends Error implements CodedError {
  readonly code: WalrusErrorCode;
  declare readonly outcome?: Outcome;
  declare readonly details?: Readonly<Record<string, unknown>>;

  constructor(code: WalrusErrorCode, message: string, extras: WalrusErrorExtras = {}) {
    super(message, extras.cause === undefined ? undefined : { cause: extras.cause });
    this.name = "WalrusError";
    this.code = code;
    if (extras.outcome !== undefined) this.outcome = extras.outcome;
    if (extras.details !== undefined) this.details = extras.details;
  }
}

/** Whether `error` is a {@link WalrusError}, and with `code` if one is given. Works across copies of this package. */
export function isWalrusError(error: unknown, code?: WalrusErrorCode): error is WalrusError {
  if (!(error instanceof Error) || !("code" in error) || typeof error.code !== "string")
    return false;
  return code === undefined ? error.code.startsWith("OCTOPII_WALRUS_") : error.code === code;
}

const restore =
  "Nothing was changed; restore the directory from a backup, or rebuild the log from another copy of its data.";

/** Corruption to what was once durable. */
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

/** A segment that should be there and is not. @param why - how that is known; a clause without a full stop. */
export function missingFileError(file: string, why: string): WalrusError {
  const problem = `the file is missing: ${why}`;
  return new WalrusError("OCTOPII_WALRUS_CORRUPT", `${file} is missing: ${why}. ${restore}`, {
    details: { file, offset: 0, problem },
  });
}

/** A file of a format that this release does not read. */
export function unsupportedVersionError(file: string, what: string): WalrusError {
  const message = `${file} has ${what}, which this release does not read; open it with the release that wrote it, or a newer one.`;
  return new WalrusError("OCTOPII_WALRUS_UNSUPPORTED_VERSION", message, { details: { file } });
}

/**
 * The log that was expected is not there.
 * @param found - the id of the one that is; null if there is none. @param lostData - whether that one got its id from a repair that lost something.
 */
export function wrongLogError(
  directory: string,
  expected: string,
  found: string | null,
  lostData = false,
): WalrusError {
  const why = lostData ? ", since a repair has lost some of it" : "";
  const fact =
    found === null
      ? `There is no log in ${directory}`
      : `The log in ${directory} is ${found}${why}`;
  const message = `${fact}, but log ${expected} was expected. Nothing was changed; check the path and that its disk is mounted, or restore that log.`;
  return new WalrusError("OCTOPII_WALRUS_WRONG_LOG", message, {
    outcome: "failed",
    details: { directory, expected, found, lostData },
  });
}

/** What helps against a system's error, by its code. */
const remedies: ReadonlyMap<unknown, string> = new Map([
  ["ENOSPC", "Make room on the disk"],
  ["EDQUOT", "Make room, or raise the quota"],
  ["EMFILE", "Raise the number of files that the process may have open (ulimit -n), or close some"],
  ["ENFILE", "Raise the number of files that the system may have open, or close some"],
  ["EACCES", "Give this process the right to read and write there"],
  ["EPERM", "Give this process the right to read and write there"],
  ["EROFS", "Mount the file system for writing"],
  ["ENOTDIR", "Check the path"],
  ["ENOENT", "Check the path, and that its disk is mounted"],
]);

/** A file operation that failed. @param doing - what was tried, such as `write to`. */
export function ioError(
  doing: string,
  path: string,
  cause: unknown,
  outcome?: Outcome,
): WalrusError {
  const why = (cause instanceof Error ? cause.message : String(cause)).replace(/\.$/, "");
  const remedy =
    remedies.get((cause as { readonly code?: unknown } | null | undefined)?.code) ??
    "Check the disk";
  // Whoever writes or closes cannot just do it again; whoever reads or opens can.
  const next = outcome === undefined ? "try again" : "open the log again";
  const message = `Could not ${doing} ${path}: ${why}. ${remedy}, then ${next}.`;
  const extras = { cause, details: { path } };
  return new WalrusError(
    "OCTOPII_WALRUS_IO_FAILED",
    message,
    outcome === undefined ? extras : { ...extras, outcome },
  );
}

/** Gives `error` on if it is ours, and otherwise says what failed. */
export function asWalrusError(error: unknown, doing: string, path: string): WalrusError {
  return isWalrusError(error) ? error : ioError(doing, path, error);
}

/** Null for bytes that are corrupt. Anything else is thrown again: a read that failed says nothing of what is in the file. */
export function nullIfCorrupt(error: unknown): null {
  if (isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) return null;
  throw error;
}
