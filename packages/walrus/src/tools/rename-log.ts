import { repairMarkName, temporarySuffix } from "../format/format.js";
import { encodeRepairMark } from "../format/repair-mark.js";
import { DirectoryFlusher } from "../write/directory-flusher.js";
import { removeIfThere, writeWholeFile } from "../write/whole-file.js";
import type { LogDirectory } from "./log-directory.js";
import { judgeBelonging } from "./strangers.js";

/**
 * Has the log go by a new id, durably. The segments keep theirs, which is in all their checksums.
 * @returns false if no segment can tell it yet: nobody can open the log then, and nothing was done.
 */
export async function renameLog(log: LogDirectory, newId: Uint8Array): Promise<boolean> {
  const { fileSystem, directory, hasher } = log;
  const { logId } = await judgeBelonging(log);
  if (logId === null) return false;
  const path = `${directory}/${repairMarkName}`;
  await removeIfThere(fileSystem, path + temporarySuffix);
  await writeWholeFile(fileSystem, new DirectoryFlusher(fileSystem, directory), path, [
    encodeRepairMark({ logId, newId }, hasher),
  ]);
  return true;
}
