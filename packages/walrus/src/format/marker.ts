import { toDataView } from "@octopii/common";
import { corruptionError, unsupportedVersionError } from "../errors.js";
import { getUint64, setUint64, startsWith } from "./bytes.js";
import {
  formatVersion,
  logIdBytes,
  markerBytes,
  repairMagic,
  shutdownMarkerMagic,
} from "./format.js";
import type { Hasher } from "./hasher.js";

/*
 * Marker file: magic (8), u16 format version, 6 zero bytes, body (40), u64 checksum of the
 * preceding 56 bytes with seed 0.
 */

const checksumAt = 56;

/**
 * Encodes a marker file.
 * @param fill - writes the body, which starts at offset 16.
 */
function encodeMarker(
  magic: Uint8Array,
  hasher: Hasher,
  fill: (bytes: Uint8Array, view: DataView) => void,
): Uint8Array {
  const bytes = new Uint8Array(markerBytes);
  const view = toDataView(bytes);
  bytes.set(magic);
  view.setUint16(8, formatVersion, true);
  fill(bytes, view);
  view.setBigUint64(checksumAt, hasher.hash(bytes.subarray(0, checksumAt), 0n), true);
  return bytes;
}

/**
 * Validates the magic, checksum and version of a marker file.
 * @param what - names the marker in the error message.
 * @param remedy - what the error message advises if the marker is corrupt.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`
 */
function checkMarkerBytes(
  file: string,
  bytes: Uint8Array,
  magic: Uint8Array,
  hasher: Hasher,
  what: string,
  remedy: string,
): DataView {
  const view = toDataView(bytes);
  const whole = bytes.length === markerBytes && startsWith(bytes, magic);
  if (
    !whole ||
    hasher.hash(bytes.subarray(0, checksumAt), 0n) !== view.getBigUint64(checksumAt, true)
  )
    throw corruptionError(file, 0, `${what} is corrupt`, remedy);
  const version = view.getUint16(8, true);
  if (version !== formatVersion) throw unsupportedVersionError(file, `format version ${version}`);
  return view;
}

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
    shutdownRemedy,
  );
  return {
    logId: bytes.slice(16, 16 + logIdBytes),
    segment: getUint64(view, 32),
    end: getUint64(view, 40),
    last: view.getBigUint64(48, true),
  };
}

const repairRemedy =
  "Nothing was changed. Restore this file from a backup, or repair the log, which gives it a new ID.";

/**
 * Left by a repair that lost data. Body: log ID (16), new ID (16). The log reports the new ID from
 * then on, so that a caller does not mistake it for the complete log.
 */
interface RepairMarker {
  /** The ID in the segment headers. */
  readonly logId: Uint8Array;
  readonly newId: Uint8Array;
}

export function encodeRepairMarker({ logId, newId }: RepairMarker, hasher: Hasher): Uint8Array {
  return encodeMarker(repairMagic, hasher, (bytes) => {
    bytes.set(logId, 16);
    bytes.set(newId, 32);
  });
}

/** @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION` */
export function decodeRepairMarker(file: string, bytes: Uint8Array, hasher: Hasher): RepairMarker {
  checkMarkerBytes(file, bytes, repairMagic, hasher, "the repair marker", repairRemedy);
  return { logId: bytes.slice(16, 16 + logIdBytes), newId: bytes.slice(32, 32 + logIdBytes) };
}
