import { getErrorCode, getParentDirectory } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { segmentNumber, shutdownMarkerName } from "../format/format.js";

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

/** Whether the directory has a segment or a clean shutdown marker. False if it does not exist. */
export async function hasLogFiles(fileSystem: FileSystem, directory: string): Promise<boolean> {
  try {
    return (await fileSystem.readDirectory(directory)).some(
      (name) => segmentNumber(name) !== null || name === shutdownMarkerName,
    );
  } catch (error) {
    if (getErrorCode(error) === "ENOENT") return false;
    throw error;
  }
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
