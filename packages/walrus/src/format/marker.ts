import { corruptionError, unsupportedVersionError } from "../errors.js";
import { startsWith, viewOf } from "./bytes.js";
import { formatVersion, markBytes } from "./format.js";
import type { Hasher } from "./hasher.js";

/*
 * A mark: magic (8), u16 format version, 6 zero bytes, 40 bytes of its own, u64 checksum of the 56 bytes before it with seed 0.
 */

const checksumAt = 56;

/** @param fill - writes the mark's own bytes, from 16 on. */
export function encodeMark(
  magic: Uint8Array,
  hasher: Hasher,
  fill: (bytes: Uint8Array, view: DataView) => void,
): Uint8Array {
  const bytes = new Uint8Array(markBytes);
  const view = viewOf(bytes);
  bytes.set(magic);
  view.setUint16(8, formatVersion, true);
  fill(bytes, view);
  view.setBigUint64(checksumAt, hasher.hash(bytes.subarray(0, checksumAt), 0n), true);
  return bytes;
}

/**
 * Checks a mark. @param what - it is, for the error. @param remedy - what to do if it is corrupt.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`
 */
export function checkMarkBytes(
  file: string,
  bytes: Uint8Array,
  magic: Uint8Array,
  hasher: Hasher,
  what: string,
  remedy: string,
): DataView {
  const view = viewOf(bytes);
  const whole = bytes.length === markBytes && startsWith(bytes, magic);
  if (
    !whole ||
    hasher.hash(bytes.subarray(0, checksumAt), 0n) !== view.getBigUint64(checksumAt, true)
  )
    throw corruptionError(file, 0, `${what} is corrupt`, remedy);
  const version = view.getUint16(8, true);
  if (version !== formatVersion) throw unsupportedVersionError(file, `format version ${version}`);
  return view;
}
