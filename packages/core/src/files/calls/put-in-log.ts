import { packVersion } from "../../protocol/envelope.ts";
import {
  type FileEntry,
  type FileResult,
  getMaxLoggedBytes,
  type StageEntry,
} from "../../protocol/file-entry.ts";
import type { RetryState } from "../../protocol/retry.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import type { FileParts } from "./file-parts.ts";
import { maxOverheadBytes } from "./put-queue.ts";

const measureEntry = (name: string, size: number): number =>
  size + Buffer.byteLength(JSON.stringify(name)) + maxOverheadBytes;

/** Whether an entry can carry the file. Its index will follow that of the current version. */
export const fitsInLog = ({ config, group }: FileParts, name: string, size: number): boolean =>
  group.addressBook.version.current >= packVersion &&
  size <= getMaxLoggedBytes(group.addressBook.version.current) &&
  measureEntry(name, size) <= config.maxEntryBytes;

/**
 * Puts a small file with a single entry that carries its content.
 * @param state - Records whether an attempt may have taken effect.
 * @param commit - Commits an entry, resending it as needed, and returns the catalog's result.
 * @returns That result. Null if nothing has changed, and the caller must
 *   stage the file instead.
 */
export async function putInLog(
  { group, files }: FileParts,
  file: Omit<StageEntry, "type"> & { readonly replace: boolean; readonly bytes: Uint8Array },
  state: RetryState,
  commit: (entry: FileEntry, state: RetryState) => Promise<FileResult>,
): Promise<FileResult | null> {
  const claim = files.local.copies.space.claim();
  try {
    // The entry and the copy each take the file's size.
    await claim.ensure(2 * measureEntry(file.name, file.size));
    const after = group.raft.status().commitIndex;
    const result = await commit({ ...file, type: "put", after }, state);
    if (result.status !== "stale") return result;
    if (!state.mayHaveRun) return null;
    const message =
      "The put was resent after a failure, and the cluster no longer knows whether an earlier attempt took effect. Check the name with stat().";
    throw new CoreError("OCTOPII_UNAVAILABLE", message);
  } catch (error) {
    // The leader may have a lower `maxEntryBytes`. A staged put needs space on a majority only.
    const isRefused =
      isCoreError(error, "OCTOPII_TOO_LARGE") || isCoreError(error, "OCTOPII_NO_SPACE");
    if (isRefused && !state.mayHaveRun) return null;
    throw error;
  } finally {
    claim.release();
  }
}
