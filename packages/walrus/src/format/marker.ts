import { toDataView } from "@octopii/common";
import { corruptionError, unsupportedVersionError } from "../errors.ts";
import { getUint64, setUint64, startsWith } from "./bytes.ts";
import { formatVersion, logIdBytes, markerBytes, shutdownMarkerMagic } from "./format.ts";
import type { Hasher } from "./hasher.ts";

/*
 * Marker file: magic (8), u16 format version, 6 zero bytes, body (40), u64 checksum of the
 * preceding 56 bytes with seed 0.
 */

const checksumAt = 56;

/*
 * Marker body: log ID (16), u64 last segment, u64 its length, u64 checksum of its last frame. While
 * the marker exists, the log must end exactly there.
 */

const shutdownRemedy =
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
  const bytes = new Uint8Array(markerBytes);
  const view = toDataView(bytes);
  bytes.set(shutdownMarkerMagic);
  view.setUint16(8, formatVersion, true);
  bytes.set(marker.logId, 16);
  setUint64(view, 32, marker.segment);
  setUint64(view, 40, marker.end);
  view.setBigUint64(48, marker.last, true);
  view.setBigUint64(checksumAt, hasher.hash(bytes.subarray(0, checksumAt), 0n), true);
  return bytes;
}

/** @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION` */
export function decodeCleanShutdownMarker(
  file: string,
  bytes: Uint8Array,
  hasher: Hasher,
): CleanShutdownMarker {
  const view = toDataView(bytes);
  const isValid =
    bytes.length === markerBytes &&
    startsWith(bytes, shutdownMarkerMagic) &&
    hasher.hash(bytes.subarray(0, checksumAt), 0n) === view.getBigUint64(checksumAt, true);
  if (!isValid)
    throw corruptionError(file, 0, "the clean shutdown marker is corrupt", shutdownRemedy);
  const version = view.getUint16(8, true);
  if (version !== formatVersion) throw unsupportedVersionError(file, `format version ${version}`);
  return {
    logId: bytes.slice(16, 16 + logIdBytes),
    segment: getUint64(view, 32),
    end: getUint64(view, 40),
    last: view.getBigUint64(48, true),
  };
}
