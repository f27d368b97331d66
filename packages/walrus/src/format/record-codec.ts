import { toDataView } from "@octopii/common";
import { getUint64, setUint64 } from "./bytes.ts";
import {
  ackPayloadPrefixBytes,
  maxNameBytes,
  RecordType,
  recordHeaderBytes,
  topicPayloadPrefixBytes,
} from "./format.ts";
import type { Hasher, HashStream } from "./hasher.ts";

/*
 * Record: u32 payload length, u8 type, u24 topic ID, u56 index, u8 flags (0), u64
 * checksum, payload. The checksum is computed with the record's file offset in its field, and is
 * seeded from the log ID and segment number. A misdirected write therefore fails validation.
 */

export const checksumAt = 16;

/** A decoded topic record. */
export interface TopicDeclaration {
  readonly id: number;
  readonly name: string;
  readonly first: number;
  readonly next: number;
}

/** A decoded cursor record. */
export interface CursorRecord {
  readonly topic: number;
  readonly name: string;
  /** The index of the next entry to deliver, or the first one that an `ack` record covers. */
  readonly position: number;
  /** The index after the entries that an `ack` record covers. Otherwise equal to `position`. */
  readonly next: number;
}

/** Writes a record's header, without its checksum. */
export function writeRecordHeader(
  view: DataView,
  at: number,
  length: number,
  type: number,
  topic: number,
  index: number,
): void {
  view.setUint32(at, length, true);
  view.setUint32(at + 4, topic * 256 + type, true);
  setUint64(view, at + 8, index);
}

export function recordLength(view: DataView, at: number): number {
  return view.getUint32(at, true);
}

export function recordType(view: DataView, at: number): number {
  return view.getUint8(at + 4);
}

export function recordTopic(view: DataView, at: number): number {
  return view.getUint32(at + 4, true) >>> 8;
}

export function recordIndex(view: DataView, at: number): number {
  return getUint64(view, at + 8);
}

/** Reads the flags byte. No flag is defined, so readers reject any value but 0. */
export function recordFlags(view: DataView, at: number): number {
  return view.getUint8(at + 15);
}

/**
 * Computes the checksum of a record that is too long for the hasher's scratch buffer. Overwrites
 * the record's checksum field.
 * @param position - the record's file offset.
 */
export function checksumLongRecord(
  record: Uint8Array,
  position: number,
  seed: bigint,
  hasher: Hasher,
): bigint {
  setUint64(toDataView(record), checksumAt, position);
  return hasher.hash(record, seed);
}

/** Reads the checksum field of the record at `at`. */
export function storedChecksum(view: DataView, at: number): bigint {
  return view.getBigUint64(at + checksumAt, true);
}

/**
 * Verifies the checksum of the complete record at `at`, for file offset `position`. Leaves `bytes`
 * unchanged.
 */
export function verifyRecord(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  position: number,
  seed: bigint,
  hasher: Hasher,
): boolean {
  const stored = storedChecksum(view, at);
  setUint64(view, at + checksumAt, position);
  const actual = hasher.hash(
    bytes.subarray(at, at + recordHeaderBytes + recordLength(view, at)),
    seed,
  );
  view.setBigUint64(at + checksumAt, stored, true);
  return actual === stored;
}

/**
 * Starts the checksum of a record too large to buffer. The caller passes the payload to `update()`.
 * Leaves `bytes` unchanged.
 */
export function startVerifying(
  bytes: Uint8Array,
  view: DataView,
  at: number,
  position: number,
  seed: bigint,
  hasher: Hasher,
): HashStream {
  const stored = storedChecksum(view, at);
  setUint64(view, at + checksumAt, position);
  const stream = hasher.start(seed).update(bytes.subarray(at, at + recordHeaderBytes));
  view.setBigUint64(at + checksumAt, stored, true);
  return stream;
}

const encoder = new TextEncoder();

/** Encodes the payload of a `topic` or `ack` record. */
export function encodeRangePayload(name: string, next: number): Uint8Array {
  const encoded = encoder.encode(name);
  const payload = new Uint8Array(topicPayloadPrefixBytes + encoded.length);
  setUint64(new DataView(payload.buffer), 0, next);
  payload.set(encoded, topicPayloadPrefixBytes);
  return payload;
}

const decoder = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

/** Decodes the complete topic record at `at`. Returns null if it is invalid. */
export function decodeTopicRecord(
  bytes: Uint8Array,
  view: DataView,
  at: number,
): TopicDeclaration | null {
  const length = recordLength(view, at);
  if (recordType(view, at) !== RecordType.topic || length <= topicPayloadPrefixBytes) return null;
  const payloadAt = at + recordHeaderBytes;
  const first = recordIndex(view, at);
  const next = getUint64(view, payloadAt);
  if (!Number.isSafeInteger(first) || !Number.isSafeInteger(next) || first < 1 || next < first)
    return null;
  try {
    const name = decoder.decode(
      bytes.subarray(payloadAt + topicPayloadPrefixBytes, payloadAt + length),
    );
    return { id: recordTopic(view, at), name, first, next };
  } catch {
    return null;
  }
}

/** Encodes the payload of a `cursor` or `dropCursor` record. */
export function encodeCursorName(name: string): Uint8Array {
  return encoder.encode(name);
}

/** Decodes the complete cursor record at `at`. Returns null if it is invalid. */
export function decodeCursorRecord(
  bytes: Uint8Array,
  view: DataView,
  at: number,
): CursorRecord | null {
  const isAck = recordType(view, at) === RecordType.ack;
  const payloadAt = at + recordHeaderBytes;
  const nameAt = isAck ? payloadAt + ackPayloadPrefixBytes : payloadAt;
  const nameBytes = payloadAt + recordLength(view, at) - nameAt;
  if (nameBytes < 1 || nameBytes > maxNameBytes) return null;
  const position = recordIndex(view, at);
  const next = isAck ? getUint64(view, payloadAt) : position;
  if (position < 1 || next < position || !Number.isSafeInteger(next)) return null;
  try {
    const name = decoder.decode(bytes.subarray(nameAt, nameAt + nameBytes));
    return { topic: recordTopic(view, at), name, position, next };
  } catch {
    return null;
  }
}
