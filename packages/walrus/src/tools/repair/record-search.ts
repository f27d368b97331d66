import { toDataView } from "@octopii/common";
import type { File } from "@octopii/interfaces";
import { readBytes } from "../../files.ts";
import {
  firstFooterType,
  isCursorType,
  maxTopicRecordBytes,
  RecordType,
  recordHeaderBytes,
} from "../../format/format.ts";
import type { Hasher } from "../../format/hasher.ts";
import {
  decodeCursorRecord,
  decodeTopicRecord,
  recordFlags,
  recordIndex,
  recordLength,
  recordTopic,
  recordType,
  verifyRecord,
} from "../../format/record-codec.ts";
import type { ScanWindow } from "../../recovery/scan-window.ts";
import type { FrameRecords } from "../../write/frame-records.ts";

/** A segment that may be corrupt. */
export interface CorruptSegment {
  readonly path: string;
  readonly file: File;
  readonly size: number;
  readonly seed: bigint;
  readonly hasher: Hasher;
  /** Whether the previous segment was read to its end, so that the checkpoint adds nothing. */
  readonly followsSeal: boolean;
  /** Whether it is the last segment of a log that was not closed. */
  readonly mayBeTorn: boolean;
}

/**
 * The search budget, in bytes hashed: the fixed cost of one probe, and the allowance per byte
 * searched. A budget is needed because numbers in a payload can look like record headers, each with
 * its own length.
 */
const probeBytes = 4096;
const searchBytesPerByte = 16;
const minSearchBytes = 64 * 1024 * 1024;

/**
 * Returns the offset of the first valid record in `[from, limit)`. Returns `limit` if there is none
 * or the search budget runs out.
 */
export async function findRecord(
  part: CorruptSegment,
  window: ScanWindow,
  from: number,
  limit: number,
): Promise<number> {
  let left = minSearchBytes + searchBytesPerByte * (limit - from);
  for (let at = from; at + recordHeaderBytes <= limit && left > 0; at++) {
    if (!window.has(at, recordHeaderBytes)) await window.load(at);
    if (!window.has(at, recordHeaderBytes)) return limit;
    if (!isLikely(window.view, window.at(at), limit - at)) continue;
    if ((await readValidRecord(part, at, limit)) !== null) return at;
    left -= probeBytes + recordLength(window.view, window.at(at));
  }
  return limit;
}

/**
 * Returns the end of the corrupt record at `at` according to its length field, or null if that is
 * past `limit`.
 */
export async function readRecordEnd(
  { file, path }: CorruptSegment,
  at: number,
  limit: number,
): Promise<number | null> {
  if (at + recordHeaderBytes > limit) return null;
  const head = await readBytes(file, recordHeaderBytes, at, path);
  const next = at + recordHeaderBytes + recordLength(toDataView(head), 0);
  return next > limit ? null : next;
}

/**
 * Reads consecutive valid records regardless of frames, stopping at a seal record. Returns where
 * they end.
 */
export async function readRecords(
  part: CorruptSegment,
  from: number,
  limit: number,
  records: FrameRecords,
): Promise<{ end: number; isSeal: boolean }> {
  for (let at = from; ;) {
    const bytes = await readValidRecord(part, at, limit);
    if (bytes === null) return { end: at, isSeal: false };
    const view = toDataView(bytes);
    const type = recordType(view, 0);
    if (type >= firstFooterType) return { end: at, isSeal: true };
    records.decode(type, bytes, view, 0);
    records.add(type, recordTopic(view, 0), recordIndex(view, 0), at, recordLength(view, 0));
    at += bytes.length;
  }
}

/** A cheap plausibility check that rules out most offsets without computing a checksum. */
function isLikely(view: DataView, at: number, room: number): boolean {
  const type = recordType(view, at);
  const length = recordHeaderBytes + recordLength(view, at);
  if (length > room || recordFlags(view, at) !== 0 || !Number.isSafeInteger(recordIndex(view, at)))
    return false;
  if (type === RecordType.run || type === RecordType.directory) return true;
  if (type < RecordType.append || type > RecordType.ack || recordTopic(view, at) === 0)
    return false;
  if (type === RecordType.append || type === RecordType.move) return true;
  const isEmpty =
    type === RecordType.truncateBack ||
    type === RecordType.truncateFront ||
    type === RecordType.deleteTopic;
  return length <= (isEmpty ? recordHeaderBytes : maxTopicRecordBytes);
}

/** Reads the record at `at`. Returns null unless it has a valid checksum and decodes. */
async function readValidRecord(
  { file, path, seed, hasher }: CorruptSegment,
  at: number,
  limit: number,
): Promise<Uint8Array | null> {
  if (at + recordHeaderBytes > limit) return null;
  const head = await readBytes(file, recordHeaderBytes, at, path);
  if (!isLikely(toDataView(head), 0, limit - at)) return null;
  const bytes = await readBytes(
    file,
    recordHeaderBytes + recordLength(toDataView(head), 0),
    at,
    path,
  );
  const view = toDataView(bytes);
  if (!verifyRecord(bytes, view, 0, at, seed, hasher)) return null;
  const type = recordType(view, 0);
  if (type === RecordType.topic && decodeTopicRecord(bytes, view, 0) === null) return null;
  return isCursorType(type) && decodeCursorRecord(bytes, view, 0) === null ? null : bytes;
}
