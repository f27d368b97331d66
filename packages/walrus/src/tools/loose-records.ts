import { viewOf } from "../format/bytes.js";
import {
  firstFooterType,
  maxTopicRecordBytes,
  RecordType,
  recordHeaderBytes,
} from "../format/format.js";
import {
  decodeCursorRecord,
  decodeTopicRecord,
  recordEncoding,
  recordIndex,
  recordLength,
  recordTopic,
  recordType,
  verifyRecord,
} from "../format/record-codec.js";
import { readExactly } from "../recovery/read-exactly.js";
import type { ScanWindow } from "../recovery/scan-window.js";
import type { FrameRecords } from "../write/frame-records.js";
import type { CorruptPart } from "./read-around.js";

/**
 * Looking at one place costs as much as hashing so many bytes, and all of a search may cost so much for each byte that it covers: numbers in a payload
 * look like the heads of records, each with a length of its own.
 */
const probeBytes = 4096;
const searchBytesPerByte = 16;
const minSearchBytes = 64 * 1024 * 1024;

/** The place of the first sound record at or after `from` that ends within `limit`, which is given if there is none, or the search takes too long. */
export async function findRecord(
  part: CorruptPart,
  window: ScanWindow,
  from: number,
  limit: number,
): Promise<number> {
  let left = minSearchBytes + searchBytesPerByte * (limit - from);
  for (let at = from; at + recordHeaderBytes <= limit && left > 0; at++) {
    if (!window.has(at, recordHeaderBytes)) await window.load(at);
    if (!window.has(at, recordHeaderBytes)) return limit;
    if (!isLikely(window.view, window.at(at), limit - at)) continue;
    if ((await soundRecord(part, at, limit)) !== null) return at;
    left -= probeBytes + recordLength(window.view, window.at(at));
  }
  return limit;
}

/** Where the record at `at`, which is corrupt, says that the next one is; null if that is beyond `limit`. */
export async function placeBehind(
  { file, path }: CorruptPart,
  at: number,
  limit: number,
): Promise<number | null> {
  if (at + recordHeaderBytes > limit) return null;
  const head = new Uint8Array(recordHeaderBytes);
  await readExactly(file, head, at, path);
  const next = at + recordHeaderBytes + recordLength(viewOf(head), 0);
  return next > limit ? null : next;
}

/** Reads sound records that follow each other, whatever frame they were in, up to a seal's. Gives where they end. */
export async function readRecords(
  part: CorruptPart,
  from: number,
  limit: number,
  records: FrameRecords,
): Promise<{ end: number; isSeal: boolean }> {
  for (let at = from; ; ) {
    const bytes = await soundRecord(part, at, limit);
    if (bytes === null) return { end: at, isSeal: false };
    const view = viewOf(bytes);
    if (recordType(view, 0) >= firstFooterType) return { end: at, isSeal: true };
    note(bytes, view, at, records);
    at += bytes.length;
  }
}

/** Whether there may be a record: most bytes need no checksum to be told from one. */
function isLikely(view: DataView, at: number, room: number): boolean {
  const type = recordType(view, at);
  const length = recordHeaderBytes + recordLength(view, at);
  if (
    length > room ||
    recordEncoding(view, at) !== 0 ||
    !Number.isSafeInteger(recordIndex(view, at))
  )
    return false;
  if (type === RecordType.run || type === RecordType.directory) return true;
  if (type < RecordType.append || type > RecordType.dropCursor || recordTopic(view, at) === 0)
    return false;
  if (type === RecordType.append || type === RecordType.move) return true;
  const isTruncation = type === RecordType.truncateBack || type === RecordType.truncateFront;
  return length <= (isTruncation ? recordHeaderBytes : maxTopicRecordBytes);
}

/** The record at `at`; null if there is none that is sound and makes sense. */
async function soundRecord(
  { file, path, seed, hasher }: CorruptPart,
  at: number,
  limit: number,
): Promise<Uint8Array | null> {
  if (at + recordHeaderBytes > limit) return null;
  const head = new Uint8Array(recordHeaderBytes);
  await readExactly(file, head, at, path);
  if (!isLikely(viewOf(head), 0, limit - at)) return null;
  const bytes = new Uint8Array(recordHeaderBytes + recordLength(viewOf(head), 0));
  await readExactly(file, bytes, at, path);
  const view = viewOf(bytes);
  if (!verifyRecord(bytes, view, 0, at, seed, hasher)) return null;
  const type = recordType(view, 0);
  if (type === RecordType.topic && decodeTopicRecord(bytes, view, 0) === null) return null;
  const isCursor = type === RecordType.cursor || type === RecordType.dropCursor;
  return isCursor && decodeCursorRecord(bytes, view, 0) === null ? null : bytes;
}

function note(bytes: Uint8Array, view: DataView, at: number, records: FrameRecords): void {
  const type = recordType(view, 0);
  const declaration = type === RecordType.topic ? decodeTopicRecord(bytes, view, 0) : null;
  if (declaration !== null) records.declarations.push(declaration);
  const cursor =
    type === RecordType.cursor || type === RecordType.dropCursor
      ? decodeCursorRecord(bytes, view, 0)
      : null;
  if (cursor !== null) records.cursors.push(cursor);
  records.add(type, recordTopic(view, 0), recordIndex(view, 0), at, recordLength(view, 0));
}
