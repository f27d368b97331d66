import { setUint64 } from "./bytes.ts";
import { FrameKind, frameHeaderBytes, frameMagic } from "./format.ts";
import type { Hasher } from "./hasher.ts";

/*
 * Frame header: u32 magic, u8 kind, u24 weighted fill, u32 record count, u32 body length, u32
 * durable, u32 fill, u64 checksum of the previous frame (or of the segment header), u64 hash of the
 * record checksums, u64 checksum. The checksum is computed with the frame's file offset in its
 * field.
 */

const checksumAt = 40;

/** A decoded frame header. */
export interface FrameHeader {
  readonly kind: number;
  readonly count: number;
  /** The bytes of all records, headers included. */
  readonly bodyBytes: number;
  /**
   * The segment was durable up to this offset when the frame was written. Bad bytes below it are
   * therefore corruption, not a torn write.
   */
  readonly durable: number;
  /** The `SectorFill` of the body as it was written. */
  readonly fill: number;
  readonly weightedFill: number;
  /** The previous frame's checksum. The chain exposes missing and stale frames. */
  readonly previous: bigint;
  /** The hash of the record checksums, which binds the header to its records. */
  readonly digest: bigint;
  readonly checksum: bigint;
}

/** Writes a header at the start of `bytes` and returns its checksum. */
export function writeFrameHeader(
  bytes: Uint8Array,
  view: DataView,
  header: Omit<FrameHeader, "checksum">,
  position: number,
  seed: bigint,
  hasher: Hasher,
): bigint {
  view.setUint32(0, frameMagic, true);
  view.setUint32(4, header.weightedFill * 256 + header.kind, true);
  view.setUint32(8, header.count, true);
  view.setUint32(12, header.bodyBytes, true);
  view.setUint32(16, header.durable, true);
  view.setUint32(20, header.fill, true);
  view.setBigUint64(24, header.previous, true);
  view.setBigUint64(32, header.digest, true);
  setUint64(view, checksumAt, position);
  const checksum = hasher.hash(bytes.subarray(0, frameHeaderBytes), seed);
  view.setBigUint64(checksumAt, checksum, true);
  return checksum;
}

/**
 * Decodes the header at `at`. Returns null unless it is valid for file offset `position`. Leaves
 * `bytes` unchanged.
 */
export function readFrameHeader(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  position: number,
  seed: bigint,
  hasher: Hasher,
): FrameHeader | null {
  if (view.getUint32(at, true) !== frameMagic) return null;
  const checksum = view.getBigUint64(at + checksumAt, true);
  setUint64(view, at + checksumAt, position);
  const actual = hasher.hash(bytes.subarray(at, at + frameHeaderBytes), seed);
  view.setBigUint64(at + checksumAt, checksum, true);
  if (actual !== checksum) return null;
  return {
    kind: view.getUint8(at + 4),
    count: view.getUint32(at + 8, true),
    bodyBytes: view.getUint32(at + 12, true),
    durable: view.getUint32(at + 16, true),
    fill: view.getUint32(at + 20, true),
    weightedFill: view.getUint32(at + 4, true) >>> 8,
    previous: view.getBigUint64(at + 24, true),
    digest: view.getBigUint64(at + 32, true),
    checksum,
  };
}

/** Whether this format version defines `kind`. */
export function isFrameKind(kind: number): boolean {
  return kind === FrameKind.commit || kind === FrameKind.seal || kind === FrameKind.checkpoint;
}
