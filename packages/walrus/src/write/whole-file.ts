import type { FileSystem } from "@octopii/interfaces";
import { type CleanShutdownMarker, encodeCleanShutdownMarker } from "../format/clean-shutdown-marker.js";
import { markName, temporarySuffix } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import type { DirectorySyncer } from "./directory-syncer.js";

/** What a crash may have left half made. */
export async function removeIfThere(fileSystem: FileSystem, path: string): Promise<void> {
  try {
    await fileSystem.remove(path);
  } catch (error) {
    if ((error as { readonly code?: unknown }).code !== "ENOENT") throw error;
  }
}

/** Makes a file that after a crash is there whole, or not at all. @param names - of its directory. */
export async function writeWholeFile(
  fileSystem: FileSystem,
  names: DirectorySyncer,
  path: string,
  buffers: readonly Uint8Array[],
): Promise<void> {
  const temporary = path + temporarySuffix;
  const file = await fileSystem.open(temporary, { mode: "create" });
  try {
    await file.write(buffers, 0);
    await file.sync();
  } finally {
    await file.close();
  }
  await fileSystem.rename(temporary, path);
  await names.sync();
}

/** What leaving a mark takes. */
export interface MarkDependencies {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly names: DirectorySyncer;
  readonly hasher: Hasher;
}

/** Says that the log ends as `mark` says, and is on stable storage to its last byte. */
export function writeCleanShutdownMarker(
  { fileSystem, directory, names, hasher }: MarkDependencies,
  mark: CleanShutdownMarker,
): Promise<void> {
  return writeWholeFile(fileSystem, names, `${directory}/${markName}`, [
    encodeCleanShutdownMarker(mark, hasher),
  ]);
}
