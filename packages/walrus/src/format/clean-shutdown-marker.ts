import { getUint64, setUint64 } from "./bytes.js";
import { logIdBytes, shutdownMarkerMagic } from "./format.js";
import type { Hasher } from "./hasher.js";
import { checkMarkerBytes, encodeMarker } from "./marker.js";

/*
 * Marker body: log ID (16), u64 last segment, u64 its length, u64 checksum of its last frame. While
 * the marker exists, the log must end exactly there.
 */

const remedy =
  "Nothing was changed. Restore the directory from a backup, or remove this file to recover the log as after a crash.";

/** Records where the log ended when it was closed. */
export interface CleanShutdownMarker {
  readonly logId: Uint8Array;
  readonly segment: number;
  /** The length of that segment. */
  readonly end: number;
  /** The checksum of its last frame. */
  readonly last: bigint;
}

export function encodeCleanShutdownMarker(marker: CleanShutdownMarker, hasher: Hasher): Uint8Array {
  return encodeMarker(shutdownMarkerMagic, hasher, (bytes, view) => {
    bytes.set(marker.logId, 16);
    setUint64(view, 32, marker.segment);
    setUint64(view, 40, marker.end);
    view.setBigUint64(48, marker.last, true);
  });
}

/** @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION` */
export function decodeCleanShutdownMarker(
  file: string,
  bytes: Uint8Array,
  hasher: Hasher,
): CleanShutdownMarker {
  const view = checkMarkerBytes(
    file,
    bytes,
    shutdownMarkerMagic,
    hasher,
    "the clean shutdown marker",
    remedy,
  );
  return {
    logId: bytes.slice(16, 16 + logIdBytes),
    segment: getUint64(view, 32),
    end: getUint64(view, 40),
    last: view.getBigUint64(48, true),
  };
}
