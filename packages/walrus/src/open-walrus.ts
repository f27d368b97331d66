import { resolve } from "node:path";
import type { FileLock, FileSystem, Logger, Random, Scheduler } from "@octopii/interfaces";
import {
  blockingFileSystem,
  nodeFileSystem,
  systemClock,
  systemRandom,
  systemScheduler,
} from "@octopii/system";
import { asWalrusError, wrongLogError } from "./errors.js";
import { toHex } from "./format/bytes.js";
import { logIdBytes, markName, segmentName } from "./format/format.js";
import { type Hasher, openHasher } from "./format/hasher.js";
import { resolveWalrusOptions, type WalrusConfig, type WalrusOptions } from "./options.js";
import { type DirectoryContents, sortNames } from "./recovery/directory-contents.js";
import { lockLog } from "./recovery/lock-log.js";
import { type LogName, readLogName } from "./recovery/log-name.js";
import { holdsLog, prepareDirectory } from "./recovery/prepare-directory.js";
import { recoverTail } from "./recovery/recover-tail.js";
import { recover } from "./recovery/recovery.js";
import { removeTemporaries } from "./recovery/remove-temporaries.js";
import { LogState } from "./state/log-state.js";
import { Replayer } from "./tools/replay.js";
import type { Corruption, Walrus, WalrusDependencies, WalrusStatus } from "./types.js";
import { WalrusLog } from "./walrus-log.js";
import type { ActiveSegment } from "./write/active-segment.js";
import { DirectorySyncer } from "./write/directory-syncer.js";
import { SegmentWriter } from "./write/segment-writer.js";
import { writeCleanShutdownMarker } from "./write/whole-file.js";

const truncatedCorruptionWarning =
  "walrus found corruption to what does not count any more; nothing is lost, but check the disk";

/**
 * Opens the log in a directory, or begins one, and takes the directory for itself.
 *
 * In a log that was not closed, a bad last commit is cut: a write that a crash interrupted looks like this. So does corruption that was done
 * later to the last commit that was acknowledged, and nothing in the log can tell the two apart. Under the policies that sync later,
 * that commit is all that the last sync carried. Anything else that is wrong is refused, and then every file in the directory is as it was, a
 * dead owner's lock included.
 * @throws {WalrusError} `OCTOPII_WALRUS_INVALID_OPTIONS`, `OCTOPII_WALRUS_LOCKED`, `OCTOPII_WALRUS_WRONG_LOG`,
 * `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function openWalrus(
  options: WalrusOptions,
  dependencies: WalrusDependencies = {},
): Promise<Walrus> {
  const given = resolveWalrusOptions(options);
  const fileSystem =
    dependencies.fileSystem ?? (given.blocking ? blockingFileSystem : nodeFileSystem);
  // Files are made as the log grows, wherever the process has gone meanwhile. The names in any other file system are its own.
  const ofTheProcess = fileSystem === nodeFileSystem || fileSystem === blockingFileSystem;
  const config = ofTheProcess ? { ...given, directory: resolve(given.directory) } : given;
  const opening: Opening = {
    config,
    fileSystem,
    directory: config.directory,
    names: new DirectorySyncer(fileSystem, config.directory),
    expectedLogId: config.expectedLogId,
    hasher: await openHasher(),
    random: dependencies.random ?? systemRandom,
    logger: dependencies.logger ?? null,
  };
  const lock = await takeLock(opening);
  try {
    const opened = await openLocked(opening, lock);
    const scheduler: Scheduler = dependencies.scheduler ?? systemScheduler;
    return new WalrusLog({
      lock,
      clock: dependencies.clock ?? systemClock,
      scheduler,
      ...opening,
      ...opened,
    });
  } catch (error) {
    await lock.release().catch((failure: unknown) => {
      opening.logger?.warn(
        { directory: config.directory, error: failure },
        "walrus could not release the directory of a log that it did not open",
      );
    });
    throw asWalrusError(error, "open the log in", config.directory);
  }
}

interface Opening {
  readonly config: WalrusConfig;
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly names: DirectorySyncer;
  readonly expectedLogId: string | null;
  readonly hasher: Hasher;
  readonly random: Random;
  readonly logger: Logger | null;
}

async function takeLock({ fileSystem, directory, expectedLogId }: Opening): Promise<FileLock> {
  return lockLog(fileSystem, directory, async () => {
    if (expectedLogId === null) await prepareDirectory(fileSystem, directory);
    else if (!(await holdsLog(fileSystem, directory)))
      throw wrongLogError(directory, expectedLogId, null);
  });
}

interface Opened {
  readonly state: LogState;
  readonly logId: Uint8Array;
  readonly id: string;
  readonly segments: SegmentWriter;
  readonly active: ActiveSegment;
  readonly recovery: WalrusStatus["recovery"];
}

/** First the verdict, then the changes. The lock is provisional until then, so that a refusal leaves even a dead owner's lock file. */
async function openLocked(opening: Opening, lock: FileLock): Promise<Opened> {
  const { fileSystem, directory, names, hasher, random } = opening;
  const contents = sortNames(await fileSystem.readDirectory(directory));
  const deadCorruption =
    opening.config.verifyOnOpen === "all" ? await verifyAll(opening, contents) : [];
  const log = await recover(fileSystem, directory, contents, hasher);
  const name =
    log === null ? null : await readLogName(fileSystem, directory, contents, log.logId, hasher);
  checkLogId(opening, name);
  await lock.confirm();
  await removeTemporaries(fileSystem, directory, contents);
  if (log === null || name === null) {
    const logId = random.bytes(logIdBytes);
    const segments = new SegmentWriter({ fileSystem, names, logId, hasher, ...opening.config });
    const state = new LogState();
    const active = await segments.create(1, 0n, state);
    return {
      state,
      logId,
      id: toHex(logId),
      segments,
      active,
      recovery: { clean: true, tornBytes: 0, deadCorruption },
    };
  }
  const segments = new SegmentWriter({
    fileSystem,
    names,
    logId: log.logId,
    hasher,
    ...opening.config,
  });
  const { segment, end, previous } = log.end;
  if (!log.clean) {
    await recoverTail(fileSystem, directory, segments.path(segment), log, opening.logger);
    // A mark may be on stable storage that nobody sees, if the sync behind its removal failed. This one takes its place, and is true.
    await writeCleanShutdownMarker(opening, { logId: log.logId, segment, end, last: previous });
  }
  // While the mark is there: whoever may not write to the log must not take it away.
  const active = await segments.open(segment, end, previous, true);
  await removeMark(opening).catch(async (error: unknown) => {
    await active.close().catch(() => undefined);
    throw error;
  });
  const { state, logId, clean, tornBytes } = log;
  return {
    state,
    logId,
    id: name.id,
    segments,
    active,
    recovery: { clean, tornBytes, deadCorruption },
  };
}

/**
 * Reads every byte, which the recovery of a long log does not. Corruption to what does not count any more is no reason to refuse a log: it is given
 * back, and logged. @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`
 */
async function verifyAll(
  { fileSystem, directory, hasher, logger }: Opening,
  contents: DirectoryContents,
): Promise<readonly Corruption[]> {
  const path = (segment: number): string => `${directory}/${segmentName(segment)}`;
  const { problem, deadCorruption } = await new Replayer({
    fileSystem,
    directory,
    hasher,
    contents,
    path,
  }).run();
  if (problem !== null) throw problem;
  for (const corruption of deadCorruption)
    logger?.warn({ ...corruption }, truncatedCorruptionWarning);
  return deadCorruption;
}

function checkLogId({ directory, expectedLogId }: Opening, found: LogName | null): void {
  if (expectedLogId === null || found?.id === expectedLogId) return;
  throw wrongLogError(directory, expectedLogId, found?.id ?? null, found?.lostData);
}

/** The mark must be gone for good before anything is written: from then on the log does not end where it says. */
async function removeMark({ fileSystem, directory, names }: Opening): Promise<void> {
  await fileSystem.remove(`${directory}/${markName}`);
  await names.sync();
}
