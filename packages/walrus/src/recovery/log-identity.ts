import { toHex } from "@octopii/common";
import { readBytes, withFile } from "../files.js";
import { markerBytes, repairMarkerName } from "../format/format.js";
import { decodeRepairMarker } from "../format/marker.js";
import type { LogDirectory } from "./directory.js";

/** The ID that a log reports to its callers. */
export interface LogIdentity {
  /** Hexadecimal. The ID in the segment headers, unless a repair lost data. */
  readonly id: string;
  /** Whether a repair lost data. */
  readonly lostData: boolean;
}

/**
 * Reads the log's public ID, taking the repair marker into account.
 * @param logId - the ID in the segment headers.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT` if the repair marker is corrupt, `_IO_FAILED`
 */
export async function readLogIdentity(
  { fileSystem, directory, contents, hasher }: LogDirectory,
  logId: Uint8Array,
): Promise<LogIdentity> {
  const ownId = toHex(logId);
  if (!contents.hasRepairMarker) return { id: ownId, lostData: false };
  const path = `${directory}/${repairMarkerName}`;
  const marker = await withFile(fileSystem, path, async (file, size) => {
    const bytes = await readBytes(file, Math.min(size, markerBytes + 1), 0, path);
    return decodeRepairMarker(path, bytes, hasher);
  });
  // Ignore a marker left by an earlier log in this directory.
  const isOurs = toHex(marker.logId) === ownId;
  return { id: isOurs ? toHex(marker.newId) : ownId, lostData: isOurs };
}
