import { corruptionError, unsupportedVersionError } from "../errors.js";
import { getUint64, setUint64, startsWith, viewOf } from "./bytes.js";
import { formatVersion, logIdBytes, segmentHeaderBytes, segmentMagic } from "./format.js";
import type { Hasher } from "./hasher.js";

/*
 * A segment's header: magic (8), u16 format version, u16 zero, u32 features, u64 segment number, log id (16), u64 checksum of the
 * previous segment's seal, u64 zero, u64 checksum of the 56 bytes before it with seed 0. Every later version keeps these 64 bytes' magic,
 * version, length and checksum, so that corruption can always be told from a newer format.
 */

const checksumAt = 56;
const logIdAt = 24;
const previousAt = 40;

/** What a segment's header says. */
export interface SegmentHeader {
  readonly number: number;
  /** Random, the same in all segments of a log. */
  readonly logId: Uint8Array;
  /** The checksum of the previous segment's seal; 0 in the first. */
  readonly previous: bigint;
}

/** The bytes of a header, and its checksum. */
export function encodeSegmentHeader(
  header: SegmentHeader,
  hasher: Hasher,
): { bytes: Uint8Array; checksum: bigint } {
  const bytes = new Uint8Array(segmentHeaderBytes);
  const view = viewOf(bytes);
  bytes.set(segmentMagic);
  view.setUint16(8, formatVersion, true);
  setUint64(view, 16, header.number);
  bytes.set(header.logId, logIdAt);
  view.setBigUint64(previousAt, header.previous, true);
  const checksum = hasher.hash(bytes.subarray(0, checksumAt), 0n);
  view.setBigUint64(checksumAt, checksum, true);
  return { bytes, checksum };
}

/**
 * Checks and reads the first bytes of a segment file.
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
      `its header is cut short: ${bytes.length} of ${segmentHeaderBytes} bytes are there`,
    );
  }
  if (!startsWith(bytes, segmentMagic))
    throw corruptionError(file, 0, "it does not begin with the mark of a segment");
  const view = viewOf(bytes);
  const checksum = view.getBigUint64(checksumAt, true);
  if (hasher.hash(bytes.subarray(0, checksumAt), 0n) !== checksum)
    throw corruptionError(file, 0, "the checksum of its header does not match");
  const version = view.getUint16(8, true);
  if (version !== formatVersion) throw unsupportedVersionError(file, `format version ${version}`);
  const features = view.getUint32(12, true);
  if (features !== 0) throw unsupportedVersionError(file, `features 0x${features.toString(16)}`);
  return {
    number: getUint64(view, 16),
    logId: bytes.slice(logIdAt, logIdAt + logIdBytes),
    previous: view.getBigUint64(previousAt, true),
    checksum,
  };
}

/** What {@link segmentSeed} hashes; kept, because every read asks for a seed. */
const seedInput = new Uint8Array(logIdBytes + 8);
const seedInputView = viewOf(seedInput);

/** The seed of all checksums in a segment: the hash of the log's id and the segment's number. */
export function segmentSeed(logId: Uint8Array, number: number, hasher: Hasher): bigint {
  seedInput.set(logId);
  setUint64(seedInputView, logIdBytes, number);
  return hasher.hash(seedInput, 0n);
}
