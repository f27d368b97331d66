import { nullIfCorrupt } from "../errors.js";
import { toHex } from "../format/bytes.js";
import type { CleanShutdownMarker } from "../format/clean-shutdown-marker.js";
import { readMark, withFile } from "../recovery/recovery.js";
import { readHeader } from "../recovery/segment-metadata.js";
import type { LogDirectory } from "./log-directory.js";

/** A segment whose header is sound. */
interface Named {
  readonly number: number;
  readonly bytes: number;
  readonly logId: Uint8Array;
}

/** To which log a directory's segments belong. */
export interface Belonging {
  /** The id of the log whose directory it is, as its segments have it; null if no segment's header is sound. */
  readonly logId: Uint8Array | null;
  /** Segments of other logs: somebody has put their files there. */
  readonly strangers: readonly Named[];
  readonly mark: CleanShutdownMarker | null;
}

/** Judges by the mark of a clean close; without one by how many segments name a log, and if that is no help, by their bytes. */
export async function findForeignSegments(log: LogDirectory): Promise<Belonging> {
  const { fileSystem, directory, hasher, contents, path } = log;
  const segments: Named[] = [];
  for (const number of contents.segments) {
    const named = withFile(fileSystem, path(number), async (file, bytes) => {
      const { logId } = await readHeader(path(number), file, bytes, number, hasher);
      return { number, bytes, logId };
    });
    const known = await named.catch(nullIfCorrupt);
    if (known !== null) segments.push(known);
  }
  const mark = contents.marked
    ? await readMark(fileSystem, directory, hasher).catch(nullIfCorrupt)
    : null;
  const logId = ownId(segments, mark);
  return {
    logId,
    strangers: segments.filter((one) => logId !== null && !isSame(one.logId, logId)),
    mark,
  };
}

function ownId(segments: readonly Named[], mark: CleanShutdownMarker | null): Uint8Array | null {
  if (mark !== null && segments.some(({ logId }) => isSame(logId, mark.logId))) return mark.logId;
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

const isSame = (one: Uint8Array, other: Uint8Array): boolean => toHex(one) === toHex(other);
