import { getErrorCode, ifMissing } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import type { LogFiles, LogStep } from "@octopii/system";
import { shutdownMarkerName, temporarySuffix } from "../format/format.ts";
import type { Hasher } from "../format/hasher.ts";
import { type CleanShutdownMarker, encodeCleanShutdownMarker } from "../format/marker.ts";

/** Removes a file, ignoring `ENOENT`. */
export function removeIfExists(fileSystem: FileSystem, path: string): Promise<void> {
  return fileSystem.remove(path).catch(ifMissing(undefined));
}

/**
 * Returns the steps that create a file atomically and durably, by writing a temporary file and
 * renaming it. Without the fsync before the rename, a power failure could leave the final name with
 * incomplete content. Without the directory fsync after it, the file could vanish with all that was
 * appended to it.
 */
export function planAtomicFile(
  directory: string,
  path: string,
  buffers: readonly Uint8Array[],
): LogStep[] {
  const temporary = path + temporarySuffix;
  return [
    ["open", temporary, temporary, { mode: "create" }],
    ["write", temporary, buffers, 0],
    ["sync", temporary],
    ["close", temporary],
    ["rename", temporary, path],
    ["syncDirectory", directory],
  ];
}

/** The dependencies of every part that writes files into the log's directory. */
export interface DirectoryDependencies {
  readonly fileSystem: FileSystem;
  readonly logFiles: LogFiles;
  readonly directory: string;
  readonly hasher: Hasher;
}

/** Writes the clean shutdown marker. The log must already be durable up to the end it records. */
export function writeCleanShutdownMarker(
  { directory, logFiles, hasher }: DirectoryDependencies,
  marker: CleanShutdownMarker,
): Promise<void> {
  const bytes = encodeCleanShutdownMarker(marker, hasher);
  return logFiles.run(planAtomicFile(directory, `${directory}/${shutdownMarkerName}`, [bytes]));
}

/**
 * Whether the process or system ran out of file descriptors. The fsync then never ran, so retrying
 * is safe.
 */
export function isOutOfDescriptors(error: unknown): boolean {
  const code = getErrorCode(error);
  return code === "EMFILE" || code === "ENFILE";
}
