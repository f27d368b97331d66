import { repairMarkerName, temporarySuffix } from "../format/format.js";
import { encodeRepairMarker } from "../format/repair-marker.js";
import { DirectorySyncer } from "../write/directory-syncer.js";
import { removeIfThere, writeWholeFile } from "../write/whole-file.js";
import { findForeignSegments } from "./foreign-segments.js";
import type { LogDirectory } from "./log-directory.js";

/**
 * Has the log go by a new id, durably. The segments keep theirs, which is in all their checksums.
 * @returns false if no segment can tell it yet: nobody can open the log then, and nothing was done.
 */
export async function renameLog(log: LogDirectory, newId: Uint8Array): Promise<boolean> {
  const { fileSystem, directory, hasher } = log;
  const { logId } = await findForeignSegments(log);
  if (logId === null) return false;
  const path = `${directory}/${repairMarkerName}`;
  await removeIfThere(fileSystem, path + temporarySuffix);
  await writeWholeFile(fileSystem, new DirectorySyncer(fileSystem, directory), path, [
    encodeRepairMarker({ logId, newId }, hasher),
  ]);
  return true;
}
