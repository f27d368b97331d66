import { getUint64, setUint64 } from "./bytes.js";
import { logIdBytes, markMagic } from "./format.js";
import type { Hasher } from "./hasher.js";
import { checkMarkBytes, encodeMark } from "./marker.js";

/*
 * The mark of a clean close has of its own: log id (16), u64 last segment, u64 its length, u64 checksum of the last frame. While it is
 * there, the log must end exactly as it says.
 */

const remedy =
  "Nothing was changed; restore the directory from a backup, or remove this file to have the log checked as after a crash.";

/** How a log ended when it was closed. */
export interface CleanShutdownMarker {
  readonly logId: Uint8Array;
  readonly segment: number;
  /** The length of that segment. */
  readonly end: number;
  /** The checksum of its last frame. */
  readonly last: bigint;
}

export function encodeCleanShutdownMarker(mark: CleanShutdownMarker, hasher: Hasher): Uint8Array {
  return encodeMark(markMagic, hasher, (bytes, view) => {
    bytes.set(mark.logId, 16);
    setUint64(view, 32, mark.segment);
    setUint64(view, 40, mark.end);
    view.setBigUint64(48, mark.last, true);
  });
}

/** @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION` */
export function decodeCleanShutdownMarker(file: string, bytes: Uint8Array, hasher: Hasher): CleanShutdownMarker {
  const view = checkMarkBytes(file, bytes, markMagic, hasher, "the mark of a clean close", remedy);
  return {
    logId: bytes.slice(16, 16 + logIdBytes),
    segment: getUint64(view, 32),
    end: getUint64(view, 40),
    last: view.getBigUint64(48, true),
  };
}
