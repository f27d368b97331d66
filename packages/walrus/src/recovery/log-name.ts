import type { FileSystem } from "@octopii/interfaces";
import { toHex } from "../format/bytes.js";
import { markBytes, repairMarkerName } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { decodeRepairMarker } from "../format/repair-marker.js";
import type { DirectoryContents } from "./directory-contents.js";
import { readExactly } from "./read-exactly.js";
import { withFile } from "./recovery.js";

/** What a log goes by outside of its files. */
export interface LogName {
  /** In hexadecimal digits: that of its segments, until a repair has lost something. */
  readonly id: string;
  /** Whether a repair has. */
  readonly lostData: boolean;
}

/** @param logId - that of the segments. @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT` if the mark of a repair is corrupt, `_IO_FAILED` */
export async function readLogName(
  fileSystem: FileSystem,
  directory: string,
  { repaired }: DirectoryContents,
  logId: Uint8Array,
  hasher: Hasher,
): Promise<LogName> {
  const ownId = toHex(logId);
  if (!repaired) return { id: ownId, lostData: false };
  const path = `${directory}/${repairMarkerName}`;
  const mark = await withFile(fileSystem, path, async (file, size) => {
    const bytes = new Uint8Array(Math.min(size, markBytes + 1));
    await readExactly(file, bytes, 0, path);
    return decodeRepairMarker(path, bytes, hasher);
  });
  // One that was left behind by a log that is gone says nothing of this one.
  const isOurs = toHex(mark.logId) === ownId;
  return { id: isOurs ? toHex(mark.newId) : ownId, lostData: isOurs };
}
