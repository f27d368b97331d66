import { getErrorCode } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { writeAndSync } from "../files.js";
import { shutdownMarkerName, temporarySuffix } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { type CleanShutdownMarker, encodeCleanShutdownMarker } from "../format/marker.js";

/** Removes a file, ignoring `ENOENT`. */
export async function removeIfExists(fileSystem: FileSystem, path: string): Promise<void> {
  try {
    await fileSystem.remove(path);
  } catch (error) {
    if (getErrorCode(error) !== "ENOENT") throw error;
  }
}

/**
 * Creates a file atomically and durably, by writing a temporary file and renaming it. Without the
 * fsync before the rename, a power failure could leave the final name with incomplete content.
 * Without the directory fsync after it, the file could vanish with all that was appended to it.
 * @param directorySyncer - syncs the file's directory.
 */
export async function writeFileAtomically(
  fileSystem: FileSystem,
  directorySyncer: DirectorySyncer,
  path: string,
  buffers: readonly Uint8Array[],
): Promise<void> {
  const temporary = path + temporarySuffix;
  await writeAndSync(fileSystem, temporary, "create", (file) => file.write(buffers, 0));
  await fileSystem.rename(temporary, path);
  await directorySyncer.sync();
}

/** The dependencies of every part that writes files into the log's directory. */
export interface DirectoryDependencies {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly directorySyncer: DirectorySyncer;
  readonly hasher: Hasher;
}

/** Writes the clean shutdown marker. The log must already be durable up to the end it records. */
export function writeCleanShutdownMarker(
  { fileSystem, directory, directorySyncer, hasher }: DirectoryDependencies,
  marker: CleanShutdownMarker,
): Promise<void> {
  return writeFileAtomically(fileSystem, directorySyncer, `${directory}/${shutdownMarkerName}`, [
    encodeCleanShutdownMarker(marker, hasher),
  ]);
}

/**
 * Serializes the fsyncs of a log's directory. A failed fsync may mark concurrent changes as clean,
 * so a later one could succeed without writing them. After one failure, all later calls therefore
 * fail too.
 */
export class DirectorySyncer {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  #last: Promise<void> = Promise.resolve();

  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  /** Makes all earlier file creations, renames and removals durable. */
  sync(): Promise<void> {
    const synced = this.#last.then(() => this.#fileSystem.syncDirectory(this.#directory));
    this.#last = synced.catch((error: unknown) => {
      if (!isOutOfDescriptors(error)) throw error;
    });
    // The next `sync()` reports the failure.
    this.#last.catch(() => undefined);
    return synced;
  }
}

/**
 * Whether the process or system ran out of file descriptors. The fsync then never ran, so retrying
 * is safe.
 */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = getErrorCode(error);
  return code === "EMFILE" || code === "ENFILE";
}
