import { toDataView } from "@octopii/common";
import { corruptionError, unsupportedVersionError } from "../errors.js";
import { startsWith } from "./bytes.js";
import { formatVersion, markerBytes } from "./format.js";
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
export function encodeMarker(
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
export function checkMarkerBytes(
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
