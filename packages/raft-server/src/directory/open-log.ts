import {
  checkArgument,
  closeAll,
  getErrorCode,
  text,
  trackFileOperation,
  withMethods,
} from "@octopii/common";
import type { WriteAheadLog } from "@octopii/interfaces";
import { isRaftError } from "@octopii/raft";
import { isWalrusError, openWalrus, type Walrus, type WalrusOptions } from "@octopii/walrus";
import { mismatchError } from "../errors.ts";
import { getLogLimits, type LogLimits } from "../storage/log-limits.ts";
import { hasHardState } from "../storage/wal-log-storage.ts";
import { adaptCustomLog } from "./adapt-custom-log.ts";
import type { DataDirectory } from "./data-directory.ts";
import { customLogFolder } from "./quarantine.ts";
import type { OpenLog, StorageContext } from "./storage-context.ts";

/** A member's open log. It holds the lock that keeps other processes out of the data directory. */
export interface OpenedLog {
  readonly wal: WriteAheadLog;
  /** The same object as `wal`, or null if the dependency `openLog` opened it. */
  readonly walrus: Walrus | null;
  close(): Promise<void>;
}

interface LogSettings {
  /** Default: the limits for Raft's default options. */
  readonly limits?: LogLimits;
  /** Accepts a log that lost entries in a repair. Only for a forced recovery. */
  readonly allowDataLoss?: boolean;
  /** Verifies only the end of the log now, and other entries when they are read. */
  readonly mayResume?: boolean | undefined;
  readonly onSync?: ((durationMs: number) => void) | undefined;
}

/** The codes of errors that prove that stored data is corrupt or missing. */
const damageCodes: ReadonlySet<unknown> = new Set([
  "OCTOPII_WALRUS_CORRUPT",
  "OCTOPII_RAFT_SERVER_LOG_MISSING",
  "OCTOPII_RAFT_SNAPSHOT_CORRUPT",
  "OCTOPII_RAFT_SNAPSHOT_MISSING",
]);

/** Whether an error from opening the storage proves damage. A failed I/O operation does not. */
export function isDamage(error: unknown): boolean {
  // Raft also uses this code for a state machine without `restore()`. The files are intact then.
  if (isRaftError(error, "OCTOPII_RAFT_STORAGE_INCONSISTENT"))
    return error.details.missingMethod === undefined;
  return damageCodes.has(getErrorCode(error));
}

/**
 * Opens the log of a directory that has passed {@link DataDirectory.check}.
 * @throws {RaftServerError} `LOG_MISSING` if it is not the log that the directory has recorded; or
 *   the log's own error if it is corrupt or locked.
 */
export async function openLog(
  context: StorageContext,
  directory: DataDirectory,
  settings: LogSettings = {},
): Promise<OpenedLog> {
  const limits = settings.limits ?? getLogLimits({});
  const open = context.dependencies.openLog;
  if (open !== undefined) return openCustomLog(context, directory, open, { ...settings, limits });
  const walrus = await openWalrusLog(context, directory, { ...settings, limits });
  return { wal: walrus, walrus, close: () => walrus.close() };
}

async function openWalrusLog(
  { config, dependencies }: StorageContext,
  directory: DataDirectory,
  { limits, allowDataLoss, mayResume, onSync }: LogSettings,
): Promise<Walrus> {
  const { fileSystem, clock, scheduler, logger } = dependencies;
  // A replaced log is detected by its random ID. A seeded `random` would give every new log the
  // same one, so the node ID and the time are mixed in.
  const random = dependencies.random.fork(`log ${config.id} ${Math.floor(clock.wallTime())}`);
  const { logPath, expectedLogId } = directory;
  const options = {
    directory: logPath,
    ...(config.logSegmentBytes !== undefined && { segmentBytes: config.logSegmentBytes }),
    // "all" detects corruption before anything is modified.
    verifyOnOpen: mayResume ? "tail" : "all",
    thread: true,
    ...limits,
  } as const;
  const open = (one: WalrusOptions): Promise<Walrus> =>
    openWalrus(one, { fileSystem, clock, scheduler, random, logger, onSync });
  try {
    return await open(expectedLogId === null ? options : { ...options, expectedLogId });
  } catch (error) {
    if (!isWalrusError(error, "OCTOPII_WALRUS_WRONG_LOG")) throw error;
    const lostData = error.details?.lostData === true;
    // `found` is the ID of the log in the folder, or null if there is none.
    const isRestored = error.details?.found !== null && (await mayBeCopiedBack(directory));
    if (allowDataLoss && (lostData || isRestored)) return open(options);
    throw directory.logMissingError(error, lostData);
  }
}

/**
 * After a quarantine, the directory records the ID of a new, empty log. An operator may have copied
 * the quarantined log back to recover from it, so a forced recovery then accepts another ID.
 */
async function mayBeCopiedBack(directory: DataDirectory): Promise<boolean> {
  return (await directory.quarantine.listUnrepaired()).length > 0;
}

/**
 * Two processes on one directory would vote twice in a term. Walrus prevents that by locking its
 * folder, but another log may take no lock. This function therefore takes Walrus's lock itself, and
 * gives the other log a separate folder.
 */
async function openCustomLog(
  { config, dependencies: { fileSystem } }: StorageContext,
  directory: DataDirectory,
  open: OpenLog,
  { limits, allowDataLoss }: LogSettings & { readonly limits: LogLimits },
): Promise<OpenedLog> {
  const path = `${config.directory}/${customLogFolder}`;
  await fileSystem.makeDirectory(directory.logPath);
  const lock = await fileSystem.lock(directory.logPath);
  const closers: (() => unknown)[] = [() => lock.release()];
  // An exiting process releases its locks unless a file operation is pending. The custom log may
  // still be writing on its own threads when another process takes the lock, so it counts as a
  // pending operation until it is closed.
  void trackFileOperation(() => new Promise<void>((resolve) => closers.push(resolve)));
  try {
    await lock.confirm();
    await fileSystem.makeDirectory(path);
    await fileSystem.syncDirectory(config.directory);
    const opened = await open({ directory: path, ...limits });
    checkArgument("openLog()", "its result", opened, aLog);
    const wal = adaptCustomLog(opened);
    closers.unshift(() => wal.close());
    checkCustomLog(wal, directory, path, limits);
    const { expectedLogId } = directory;
    const isExpected = expectedLogId === null || expectedLogId === wal.status().logId;
    if (!isExpected && !(allowDataLoss && (await mayBeCopiedBack(directory))))
      throw directory.logMissingError(undefined, false);
    return { wal, walrus: null, close: () => closeAll(closers) };
  } catch (error) {
    // Report the original error, not a failure to close.
    await closeAll(closers).catch(() => undefined);
    throw error;
  }
}

const aLog = withMethods("a write-ahead log", "appendBatch", "read", "bounds", "status", "close");

function checkCustomLog(
  wal: WriteAheadLog,
  directory: DataDirectory,
  path: string,
  limits: LogLimits,
): void {
  const { logId } = wal.status();
  checkArgument("openLog()", "status().logId", logId, text("an ID"));
  // A log rejects an append that exceeds its limits, and a rejected append stops the node.
  const { maxRecordBytes, maxQueuedBytes } = wal.config ?? limits;
  if (maxRecordBytes < limits.maxRecordBytes || maxQueuedBytes < limits.maxQueuedBytes)
    throw new RangeError(
      `The WAL's limits are too low for Raft's. Open it with at least maxRecordBytes: ${limits.maxRecordBytes} and maxQueuedBytes: ${limits.maxQueuedBytes}.`,
    );
  // A new or quarantined directory has no log, so a log with a hard state keeps its data somewhere
  // else. Raft would take that for intact storage, and vote without waiting for a repair.
  if (directory.expectedLogId === null && hasHardState(wal, 0))
    throw mismatchError(
      `openLog() returned a log with data, although ${path} is new or was quarantined. Keep the log's files in the directory that openLog() receives.`,
    );
}
