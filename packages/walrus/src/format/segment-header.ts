import { toDataView } from "@octopii/common";
import { corruptionError, unsupportedVersionError } from "../errors.ts";
import { getUint64, setUint64, startsWith } from "./bytes.ts";
import {
  ackFormatVersion,
  formatVersion,
  logIdBytes,
  segmentHeaderBytes,
  segmentMagic,
} from "./format.ts";
import type { Hasher } from "./hasher.ts";

/*
 * Segment header: magic (8), u16 format version, u16 zero, u32 features, u64 segment number, log ID
 * (16), u64 checksum of the previous segment's seal, u64 zero, u64 checksum of the preceding 56
 * bytes with seed 0. Later versions must keep the magic, version, length and checksum in place, so
 * that readers can distinguish corruption from a newer format.
 */

export const checksumAt = 56;
export const logIdAt = 24;
const previousAt = 40;

/** A decoded segment header. */
export interface SegmentHeader {
  readonly version: number;
  readonly number: number;
  /** Random, the same in all segments of a log. */
  readonly logId: Uint8Array;
  /** The checksum of the previous segment's seal; 0 in the first. */
  readonly previous: bigint;
}

/** Encodes a header and returns it with its checksum. */
export function encodeSegmentHeader(
  header: SegmentHeader,
  hasher: Hasher,
): { bytes: Uint8Array; checksum: bigint } {
  const bytes = new Uint8Array(segmentHeaderBytes);
  const view = toDataView(bytes);
  bytes.set(segmentMagic);
  view.setUint16(8, header.version, true);
  setUint64(view, 16, header.number);
  bytes.set(header.logId, logIdAt);
  view.setBigUint64(previousAt, header.previous, true);
  const checksum = hasher.hash(bytes.subarray(0, checksumAt), 0n);
  view.setBigUint64(checksumAt, checksum, true);
  return { bytes, checksum };
}

/**
 * Validates and decodes a segment header.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`
 */
export function decodeSegmentHeader(
  file: string,
  bytes: Uint8Array,
  hasher: Hasher,
): SegmentHeader & { readonly checksum: bigint } {
  if (bytes.length < segmentHeaderBytes) {
    throw corruptionError(
      file,
      0,
      `the header is truncated: ${bytes.length} of ${segmentHeaderBytes} bytes`,
    );
  }
  if (!startsWith(bytes, segmentMagic))
    throw corruptionError(file, 0, "the segment magic number is missing");
  const view = toDataView(bytes);
  const checksum = view.getBigUint64(checksumAt, true);
  if (hasher.hash(bytes.subarray(0, checksumAt), 0n) !== checksum)
    throw corruptionError(file, 0, "header checksum mismatch");
  const version = view.getUint16(8, true);
  if (version !== formatVersion && version !== ackFormatVersion)
    throw unsupportedVersionError(file, `format version ${version}`);
  const features = view.getUint32(12, true);
  if (features !== 0) throw unsupportedVersionError(file, `features 0x${features.toString(16)}`);
  return {
    version,
    number: getUint64(view, 16),
    logId: bytes.slice(logIdAt, logIdAt + logIdBytes),
    previous: view.getBigUint64(previousAt, true),
    checksum,
  };
}

/** Reused by {@link segmentSeed}, which every read calls. */
const seedInput = new Uint8Array(logIdBytes + 8);
const seedInputView = toDataView(seedInput);

/** Computes the seed of all checksums in a segment from the log ID and the segment number. */
export function segmentSeed(logId: Uint8Array, number: number, hasher: Hasher): bigint {
  seedInput.set(logId);
  setUint64(seedInputView, logIdBytes, number);
  return hasher.hash(seedInput, 0n);
}
