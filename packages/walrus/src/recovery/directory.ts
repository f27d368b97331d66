import {
  getErrorCode,
  getParentDirectory,
  ifMissing,
  isObject,
  objectOrEmpty,
} from "@octopii/common";
import type { FileLock, FileSystem } from "@octopii/interfaces";
import { ioError, isWalrusError, WalrusError } from "../errors.ts";
import {
  isTemporaryName,
  pendingRepairName,
  repairMarkerName,
  segmentNumber,
  segmentPath,
  shutdownMarkerName,
  temporarySuffix,
  unacceptedLossName,
} from "../format/format.ts";
import { type Hasher, openHasher } from "../format/hasher.ts";

/** The files of a log in its directory. */
interface DirectoryContents {
  readonly segments: readonly number[];
  readonly temporaries: readonly string[];
  /** Whether the clean shutdown marker exists. */
  readonly hasShutdownMarker: boolean;
  /** Whether the repair marker exists. */
  readonly hasRepairMarker: boolean;
  readonly hasUnacceptedLoss: boolean;
  /** Whether a repair has started to replace the files, and has not finished. */
  readonly hasPendingRepair: boolean;
}

/** Classifies the file names in a directory. Ignores unrelated files. */
function classifyFiles(names: readonly string[]): DirectoryContents {
  const segments = names.map(segmentNumber).filter((number) => number !== null);
  return {
    segments: segments.sort((a, b) => a - b),
    temporaries: names.filter(isTemporaryName),
    hasShutdownMarker: names.includes(shutdownMarkerName),
    hasRepairMarker: names.includes(repairMarkerName),
    hasUnacceptedLoss: names.includes(unacceptedLossName),
    hasPendingRepair: names.includes(pendingRepairName),
  };
}

/**
 * Removes temporary files left by a crash. The caller must fsync the directory before removing
 * anything else.
 *
 * A segment is renamed to a temporary name before it is deleted. If the fsync after that rename
 * failed, no later fsync makes it durable. A power failure could then restore the old name, and
 * leave a gap once the next segment is removed. Renaming the file back and forth repeats the
 * operation.
 */
export async function removeTemporaries({
  fileSystem,
  directory,
  contents,
}: LogDirectory): Promise<void> {
  const { segments, temporaries } = contents;
  for (const name of temporaries) {
    const final = name.slice(0, -temporarySuffix.length);
    // Only the oldest segment is ever removed, so a removed one has the number before the first.
    if (name.endsWith(temporarySuffix) && segmentNumber(final) === (segments[0] ?? 0) - 1) {
      await fileSystem.rename(`${directory}/${name}`, `${directory}/${final}`);
      await fileSystem.rename(`${directory}/${final}`, `${directory}/${name}`);
    }
    await fileSystem.remove(`${directory}/${name}`);
  }
}

/**
 * Syncing a pre-existing ancestor directory is best effort. These errors mean it is not permitted.
 */
const ignorableCodes: ReadonlySet<unknown> = new Set([
  "EACCES",
  "EPERM",
  "EINVAL",
  "EROFS",
  "ENOTSUP",
]);

/** Whether a directory exists at `path`. One that cannot be listed counts as existing. */
async function exists(fileSystem: FileSystem, path: string): Promise<boolean> {
  try {
    await fileSystem.readDirectory(path);
    return true;
  } catch (error) {
    return getErrorCode(error) !== "ENOENT";
  }
}

/** Whether the directory has a log or any part of one. False if it does not exist. */
export async function hasLogFiles(fileSystem: FileSystem, directory: string): Promise<boolean> {
  const names = await fileSystem.readDirectory(directory).catch(ifMissing([]));
  return names.some(
    (name) =>
      segmentNumber(name) !== null || name === shutdownMarkerName || name === pendingRepairName,
  );
}

/**
 * Creates the directory and fsyncs its ancestors, so that a power failure cannot remove it. Does
 * the same for an existing directory without a log, because its creator may have crashed before the
 * fsync.
 */
export async function prepareDirectory(fileSystem: FileSystem, directory: string): Promise<void> {
  if (await hasLogFiles(fileSystem, directory)) return;
  const parents: string[] = [];
  /** The ancestors that get a new entry. Their fsync must succeed. */
  const changed = new Set<string>();
  let isMissing = !(await exists(fileSystem, directory));
  for (
    let parent = getParentDirectory(directory);
    parent !== null;
    parent = getParentDirectory(parent)
  ) {
    parents.push(parent);
    if (isMissing) changed.add(parent);
    isMissing = isMissing && !(await exists(fileSystem, parent));
  }
  await fileSystem.makeDirectory(directory);
  for (const parent of parents) {
    try {
      await fileSystem.syncDirectory(parent);
    } catch (error) {
      const code = getErrorCode(error);
      if (code !== "ENOENT" && (changed.has(parent) || !ignorableCodes.has(code))) throw error;
    }
  }
}

/**
 * Takes a provisional lock on a log's directory.
 * @param prepare - runs before locking.
 * @throws {WalrusError} `OCTOPII_WALRUS_LOCKED`, `_IO_FAILED`
 */
export async function lockLog(
  fileSystem: FileSystem,
  directory: string,
  prepare?: () => Promise<void>,
): Promise<FileLock> {
  try {
    await prepare?.();
    return await fileSystem.lock(directory);
  } catch (error) {
    if (isWalrusError(error)) throw error;
    if (!(error instanceof Error && "code" in error && error.code === "ELOCKED"))
      throw ioError("lock the directory", directory, error);
    const { details } = objectOrEmpty(error);
    throw new WalrusError("OCTOPII_WALRUS_LOCKED", `The log cannot be opened: ${error.message}`, {
      cause: error,
      ...(isObject(details) && { details }),
    });
  }
}

/** A listed log directory, with the dependencies needed to read it. */
export interface LogDirectory {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly hasher: Hasher;
  readonly contents: DirectoryContents;
  readonly path: (segment: number) => string;
}

/**
 * Rejects a directory in which a repair is replacing the files, because it could look like an empty
 * or a shorter log.
 * @throws {WalrusError} `OCTOPII_WALRUS_REPAIR_INTERRUPTED`
 */
export function checkNoPendingRepair({ directory, contents }: LogDirectory): void {
  if (!contents.hasPendingRepair) return;
  const message = `A repair of the log in ${directory} has not finished. Finish it with repairWalrus() or "octopii wal repair".`;
  throw new WalrusError("OCTOPII_WALRUS_REPAIR_INTERRUPTED", message, { details: { directory } });
}

/** Lists a log's directory. Rejects with the system error. */
export async function readLogDirectory(
  fileSystem: FileSystem,
  directory: string,
): Promise<LogDirectory> {
  const contents = classifyFiles(await fileSystem.readDirectory(directory));
  const path = (segment: number): string => segmentPath(directory, segment);
  return { fileSystem, directory, hasher: await openHasher(), contents, path };
}
