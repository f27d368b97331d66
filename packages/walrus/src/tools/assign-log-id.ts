import { repairMarkerName, temporarySuffix } from "../format/format.js";
import { encodeRepairMarker } from "../format/repair-marker.js";
import { removeIfExists, writeFileAtomically } from "../write/atomic-file.js";
import { DirectorySyncer } from "../write/directory-syncer.js";
import { findForeignSegments } from "./foreign-segments.js";
import type { LogDirectory } from "./log-directory.js";

/**
 * Durably gives the log a new public ID. The segments keep the old one, which seeds all their
 * checksums.
 * @returns false, without changing anything, if no segment header is valid yet. Such a log cannot
 *   be opened anyway.
 */
export async function assignLogId(log: LogDirectory, newId: Uint8Array): Promise<boolean> {
  const { fileSystem, directory, hasher } = log;
  const { logId } = await findForeignSegments(log);
  if (logId === null) return false;
  const path = `${directory}/${repairMarkerName}`;
  await removeIfExists(fileSystem, path + temporarySuffix);
  await writeFileAtomically(fileSystem, new DirectorySyncer(fileSystem, directory), path, [
    encodeRepairMarker({ logId, newId }, hasher),
  ]);
  return true;
}
