import type { FileSystem } from "@octopii/interfaces";
import {
  type CleanShutdownMarker,
  encodeCleanShutdownMarker,
} from "../format/clean-shutdown-marker.js";
import { shutdownMarkerName, temporarySuffix } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import type { DirectorySyncer } from "./directory-syncer.js";

/** Removes a file, ignoring `ENOENT`. */
export async function removeIfExists(fileSystem: FileSystem, path: string): Promise<void> {
  try {
    await fileSystem.remove(path);
  } catch (error) {
    if ((error as { readonly code?: unknown }).code !== "ENOENT") throw error;
  }
}

/**
 * Creates a file atomically and durably, by writing a temporary file and renaming it.
 * @param directorySyncer - syncs the file's directory.
 */
export async function writeFileAtomically(
  fileSystem: FileSystem,
  directorySyncer: DirectorySyncer,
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
  await directorySyncer.sync();
}

export interface MarkerDependencies {
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly directorySyncer: DirectorySyncer;
  readonly hasher: Hasher;
}

/** Writes the clean shutdown marker. The log must already be durable up to the end it records. */
export function writeCleanShutdownMarker(
  { fileSystem, directory, directorySyncer, hasher }: MarkerDependencies,
  marker: CleanShutdownMarker,
): Promise<void> {
  return writeFileAtomically(fileSystem, directorySyncer, `${directory}/${shutdownMarkerName}`, [
    encodeCleanShutdownMarker(marker, hasher),
  ]);
}
