import { toDataView } from "@octopii/common";
import { getUint64, setUint64 } from "./bytes.ts";
import { formatVersion, maxRunEntries, trailerBytes, trailerMagic } from "./format.ts";
import type { Hasher } from "./hasher.ts";

/*
 * A sealed segment ends with a seal frame and a trailer. The frame has one record for each run of
 * entries that was live at sealing, followed by a directory of those records. The trailer points to
 * the directory. The last few kilobytes thus describe the segment, and entry locations are read on
 * demand.
 */

/** A run of entries of one topic in a sealed segment. */
export interface RunEntry {
  readonly topic: number;
  /** The index of the first entry. The others follow contiguously. */
  readonly first: number;
  readonly count: number;
  /** The bytes of its records. */
  readonly bytes: number;
  /** The offset of the run record, which holds the entry locations. */
  readonly recordAt: number;
}

const runBytes = 32;

/**
 * Encodes a directory payload. Per run: u32 topic ID, u32 count, u64 first index, u64 bytes, u32
 * offset of the run record, u32 zero.
 */
export function encodeDirectory(runs: readonly RunEntry[]): Uint8Array {
  const payload = new Uint8Array(runs.length * runBytes);
  const view = toDataView(payload);
  for (const [number, { topic, first, count, bytes, recordAt }] of runs.entries()) {
    const at = number * runBytes;
    view.setUint32(at, topic, true);
    view.setUint32(at + 4, count, true);
    setUint64(view, at + 8, first);
    setUint64(view, at + 16, bytes);
    view.setUint32(at + 24, recordAt, true);
  }
  return payload;
}

/** Decodes a directory payload. Returns null if it is invalid. */
export function decodeDirectory(payload: Uint8Array): RunEntry[] | null {
  if (payload.length % runBytes !== 0) return null;
  const view = toDataView(payload);
  const runs: RunEntry[] = [];
  for (let at = 0; at < payload.length; at += runBytes) {
    const first = getUint64(view, at + 8);
    const count = view.getUint32(at + 4, true);
    const bytes = getUint64(view, at + 16);
    if (first < 1 || count < 1 || count > maxRunEntries) return null;
    if (!Number.isSafeInteger(first + count) || !Number.isSafeInteger(bytes)) return null;
    runs.push({
      topic: view.getUint32(at, true),
      first,
      count,
      bytes,
      recordAt: view.getUint32(at + 24, true),
    });
  }
  return runs;
}

const isLittleEndian = new Uint8Array(Uint16Array.of(1).buffer)[0] === 1;

/**
 * Encodes the payload of a run record. Per entry: u32 record offset, u32 payload length. The result
 * may share memory with `locations`.
 */
export function encodeLocations(locations: Uint32Array): Uint8Array {
  const bytes = new Uint8Array(locations.buffer, locations.byteOffset, locations.byteLength);
  return isLittleEndian ? bytes : Buffer.from(bytes).swap32();
}

/** Decodes the payload of a run record. */
export function decodeLocations(payload: Uint8Array): Uint32Array {
  const locations = new Uint32Array(payload.length >>> 2);
  const bytes = Buffer.from(locations.buffer);
  bytes.set(payload.subarray(0, bytes.length));
  if (!isLittleEndian) bytes.swap32();
  return locations;
}

/** The decoded last bytes of a sealed segment. */
export interface Trailer {
  /** The offset of the seal frame. */
  readonly sealAt: number;
  /** The offset of the directory record, inside the seal frame. */
  readonly directoryAt: number;
  /** The seal frame's checksum, which the next segment's header repeats. */
  readonly seal: bigint;
}

/**
 * Trailer: u32 magic, u16 format version, u16 zero, u32 offset of the seal, u32 offset of the
 * directory, u64 seal's checksum, u64 zero, u64 checksum.
 */
export function encodeTrailer(
  { sealAt, directoryAt, seal }: Trailer,
  seed: bigint,
  hasher: Hasher,
): Uint8Array {
  const bytes = new Uint8Array(trailerBytes);
  const view = toDataView(bytes);
  view.setUint32(0, trailerMagic, true);
  view.setUint16(4, formatVersion, true);
  view.setUint32(8, sealAt, true);
  view.setUint32(12, directoryAt, true);
  view.setBigUint64(16, seal, true);
  view.setBigUint64(trailerBytes - 8, hasher.hash(bytes.subarray(0, trailerBytes - 8), seed), true);
  return bytes;
}

/** Decodes a trailer. Returns null unless it is valid for this segment. */
export function decodeTrailer(bytes: Uint8Array, seed: bigint, hasher: Hasher): Trailer | null {
  if (bytes.length !== trailerBytes) return null;
  const view = toDataView(bytes);
  if (view.getUint32(0, true) !== trailerMagic) return null;
  if (
    hasher.hash(bytes.subarray(0, trailerBytes - 8), seed) !==
    view.getBigUint64(trailerBytes - 8, true)
  )
    return null;
  return {
    sealAt: view.getUint32(8, true),
    directoryAt: view.getUint32(12, true),
    seal: view.getBigUint64(16, true),
  };
}
