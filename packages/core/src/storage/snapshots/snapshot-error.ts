import { defineError } from "@octopii/common";
import type { CodedError, CodedErrorClass } from "@octopii/interfaces";

/**
 * The codes of {@link SnapshotError}:
 * - `SNAPSHOT_CORRUPT`: the file at `details.path` is corrupt at `details.offset`. It was not
 *   modified.
 * - `SNAPSHOT_VERSION_UNKNOWN`: the file at `details.path` was written by another release.
 * - `SNAPSHOT_MISSING`: the snapshot does not exist.
 */
export type SnapshotErrorCode =
  | "OCTOPII_CORE_SNAPSHOT_CORRUPT"
  | "OCTOPII_CORE_SNAPSHOT_VERSION_UNKNOWN"
  | "OCTOPII_CORE_SNAPSHOT_MISSING";

/** A failure to read a snapshot. */
export interface SnapshotError extends CodedError {
  readonly code: SnapshotErrorCode;
  readonly details: Readonly<Record<string, unknown>>;
}

/** The class of {@link SnapshotError}. */
export const SnapshotError: CodedErrorClass<SnapshotError> = defineError("SnapshotError", {
  details: {},
});

export function corruptionError(path: string, offset: number, problem: string): SnapshotError {
  const message = `Snapshot ${path} is corrupt at offset ${offset}: ${problem}. Restore the file from a backup, or replace this node.`;
  return new SnapshotError("OCTOPII_CORE_SNAPSHOT_CORRUPT", message, {
    details: { path, offset, problem },
  });
}

export function unknownVersionError(path: string, found: number, known: number): SnapshotError {
  const message = `Snapshot ${path} has format ${found}, but this release reads format ${known}. Run the release that wrote it, or a newer one.`;
  return new SnapshotError("OCTOPII_CORE_SNAPSHOT_VERSION_UNKNOWN", message, {
    details: {
      path,
      version: found,
    },
  });
}
