import { toDataView } from "@octopii/common";
import { withFile } from "../../files.js";
import { isSame } from "../../format/bytes.js";
import { logIdBytes, segmentHeaderBytes } from "../../format/format.js";
import { checksumAt, logIdAt } from "../../format/segment-header.js";
import type { LogDirectory } from "../../recovery/directory.js";

/**
 * Returns the ID that seeds the checksums of a damaged log. Segments of another log may have been
 * copied into the directory, so the shutdown marker decides, and otherwise the majority.
 * @param headerIds - the IDs in the valid segment headers.
 */
export async function findLogId(
  log: LogDirectory,
  headerIds: readonly Uint8Array[],
  markerId: Uint8Array | undefined,
): Promise<Uint8Array> {
  const count = (id: Uint8Array): number => headerIds.filter((other) => isSame(id, other)).length;
  if (markerId !== undefined && count(markerId) > 0) return markerId;
  return headerIds.toSorted((a, b) => count(b) - count(a))[0] ?? markerId ?? readCorruptId(log);
}

/**
 * Reads the ID in a corrupt header, and corrects one byte if that makes the checksum match. A wrong
 * result is harmless, because no record is valid under it.
 */
async function readCorruptId({
  fileSystem,
  contents,
  path,
  hasher,
}: LogDirectory): Promise<Uint8Array> {
  const header = new Uint8Array(segmentHeaderBytes);
  const id = header.subarray(logIdAt, logIdAt + logIdBytes);
  const last = contents.segments.at(-1);
  if (last === undefined) return id;
  await withFile(fileSystem, path(last), (file) => file.read(header, 0));
  const checksum = toDataView(header).getBigUint64(checksumAt, true);
  for (const [at, byte] of id.entries()) {
    for (let other = 0; other < 256; other++) {
      id[at] = other;
      if (hasher.hash(header.subarray(0, checksumAt), 0n) === checksum) return id;
    }
    id[at] = byte;
  }
  return id;
}
