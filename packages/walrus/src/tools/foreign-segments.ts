import { nullIfCorrupt } from "../errors.js";
import { withFile } from "../files.js";
import { isSame } from "../format/bytes.js";
import { repairMarkerName } from "../format/format.js";
import type { CleanShutdownMarker } from "../format/marker.js";
import { encodeRepairMarker } from "../format/marker.js";
import type { LogDirectory } from "../recovery/directory.js";
import { readShutdownMarker } from "../recovery/recovery.js";
import { readHeader } from "../recovery/segment-metadata.js";
import { replaceFile } from "../write/atomic-file.js";

/** A segment with a valid header. */
interface IdentifiedSegment {
  readonly number: number;
  readonly bytes: number;
  readonly logId: Uint8Array;
}

/** Which log owns a directory, and which segments belong to other logs. */
export interface Ownership {
  /** The owning log's ID as in its segment headers. Null if no header is valid. */
  readonly logId: Uint8Array | null;
  /** Segments of other logs that were copied into the directory. */
  readonly foreignSegments: readonly IdentifiedSegment[];
  readonly marker: CleanShutdownMarker | null;
}

/**
 * The owner is the log named by the clean shutdown marker. Failing that, it is the log with the
 * most segments, and then the most bytes.
 */
export async function findForeignSegments(log: LogDirectory): Promise<Ownership> {
  const { fileSystem, hasher, contents, path } = log;
  const segments: IdentifiedSegment[] = [];
  for (const number of contents.segments) {
    const named = withFile(fileSystem, path(number), async (file, bytes) => {
      const { logId } = await readHeader(path(number), file, bytes, number, hasher);
      return { number, bytes, logId };
    });
    const known = await named.catch(nullIfCorrupt);
    if (known !== null) segments.push(known);
  }
  const marker = contents.hasShutdownMarker
    ? await readShutdownMarker(log).catch(nullIfCorrupt)
    : null;
  const logId = ownId(segments, marker);
  return {
    logId,
    foreignSegments: segments.filter((one) => logId !== null && !isSame(one.logId, logId)),
    marker,
  };
}

function ownId(
  segments: readonly IdentifiedSegment[],
  marker: CleanShutdownMarker | null,
): Uint8Array | null {
  if (marker !== null && segments.some(({ logId }) => isSame(logId, marker.logId)))
    return marker.logId;
  const weigh = (id: Uint8Array): readonly [number, number] => {
    const same = segments.filter(({ logId }) => isSame(logId, id));
    return [same.length, same.reduce((sum, { bytes }) => sum + bytes, 0)];
  };
  const ranked = segments.map(({ logId }) => ({ logId, weight: weigh(logId) }));
  ranked.sort(
    ({ weight: [count, bytes] }, { weight: [otherCount, otherBytes] }) =>
      otherCount - count || otherBytes - bytes,
  );
  return ranked[0]?.logId ?? null;
}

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
  await replaceFile(
    fileSystem,
    directory,
    repairMarkerName,
    encodeRepairMarker({ logId, newId }, hasher),
  );
  return true;
}
