import {
  FrameKind,
  frameHeaderBytes,
  recordHeaderBytes,
  segmentHeaderBytes,
} from "../format/format.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { ScanWindow } from "../recovery/scan-window.js";
import { FrameRecords } from "../write/frame-records.js";
import { type CorruptPart, findRecord, readRecordEnd, readRecords } from "./record-search.js";

/** An unreadable region. */
export interface Unread {
  readonly at: number;
  readonly next: number;
  /** An upper bound on the number of state-changing records that it held. */
  readonly records: number;
}

/** Consecutive valid records, and the unreadable region before them. */
interface Row {
  readonly before: Omit<Unread, "records">;
  readonly records: FrameRecords;
}

/**
 * Emits every valid record of a part of a segment, in order, up to the seal. A corrupt frame with
 * no durable frame after it is dropped entirely, which keeps the entries before it.
 * @param onSkip - called for each unreadable region, in order with the records.
 * @returns whether the seal was reached.
 */
export async function readCorruptSegment(
  part: CorruptPart,
  emit: (records: FrameRecords) => void,
  onSkip: (unread: Unread) => void,
): Promise<boolean> {
  const { file, size, seed, hasher, from, durable } = part;
  const window = new ScanWindow(file, size);
  const scanner = new FrameScanner(window, seed, hasher);
  const end = ((await window.lastNonZero(Math.min(from, size))) ?? from - 1) + 1;
  const records = new FrameRecords();
  for (let at = from; at < end; ) {
    const frame = await scanner.read(at, records);
    if (!frame.corrupt) {
      if (frame.header.kind === FrameKind.seal) return true;
      emit(records);
      at = frame.end;
      continue;
    }
    if (at >= durable && (await scanner.find(at + 1, at + 1)) === null) {
      // The log reverts to the state before this frame, so its records do not count.
      onSkip({ at, next: end, records: 0 });
      return false;
    }
    const header = await scanner.headerAt(at);
    if (header?.kind === FrameKind.seal) return true;
    const isKnown = header !== null && at + frameHeaderBytes + header.bodyBytes <= size;
    const next = isKnown
      ? at + frameHeaderBytes + header.bodyBytes
      : ((await scanner.find(at + 1)) ?? size);
    const body = {
      unreadFrom: isKnown ? at + frameHeaderBytes : at,
      from: at + frameHeaderBytes,
      limit: next,
    };
    const { rows, isSeal } = await readRows(part, window, {
      ...body,
      count: isKnown ? header.count : null,
    });
    // This is a seal with only its header corrupt.
    if (isSeal && rows.length === 1 && rows[0]?.records.count === 0) return true;
    // A checkpoint only repeats known state.
    const count = at === segmentHeaderBytes ? 0 : (header?.count ?? 0);
    // A file truncated inside a frame shows the log as of that point, like one truncated between
    // frames.
    const unknown = header === null ? Number.POSITIVE_INFINITY : 0;
    const missing = isKnown
      ? Math.max(0, count - rows.reduce((sum, row) => sum + row.records.count, 0))
      : unknown;
    for (const { before, records: row } of rows) {
      const room = before.next - Math.max(before.at, at + frameHeaderBytes);
      const unread = { at: before.at, next: Math.min(before.next, Math.max(end, before.at)) };
      if (before.next > before.at)
        onSkip({ ...unread, records: Math.min(missing, Math.floor(room / recordHeaderBytes)) });
      emit(row);
    }
    if (isSeal) return true;
    at = next;
  }
  return false;
}

/** The extent of a corrupt frame. */
interface CorruptFrame {
  /** Where the first unreadable region starts. Before `from` if the header is corrupt. */
  readonly unreadFrom: number;
  readonly from: number;
  readonly limit: number;
  /** The record count, or null if the header is corrupt. */
  readonly count: number | null;
}

/**
 * Reads the valid records of a corrupt frame by searching byte by byte for valid checksums. A
 * corrupt record's length field is trusted only if it leaves that record as the only one missing.
 */
async function readRows(
  part: CorruptPart,
  window: ScanWindow,
  { unreadFrom, from, limit, count }: CorruptFrame,
) {
  const rows: Row[] = [];
  let isSeal = false;
  let found = 0;
  for (let at = from, last = unreadFrom; last < limit && !isSeal; last = at) {
    const rest =
      count === null ? null : await readRemainingRecords(part, at, limit, count - found - 1);
    if (rest !== null) {
      rows.push({ before: { at: last, next: rest.from }, records: rest.records });
      break;
    }
    const next = await findRecord(part, window, at, limit);
    const records = new FrameRecords();
    ({ end: at, isSeal } = await readRecords(part, next, limit, records));
    found += records.count;
    rows.push({ before: { at: last, next }, records });
  }
  return { rows, isSeal };
}

/**
 * Reads the records after a corrupt one. Returns null unless exactly `count` of them reach the end
 * of the frame.
 */
async function readRemainingRecords(part: CorruptPart, at: number, limit: number, count: number) {
  const from = await readRecordEnd(part, at, limit);
  if (from === null) return null;
  const records = new FrameRecords();
  const { end } = await readRecords(part, from, limit, records);
  return end === limit && records.count === count ? { from, records } : null;
}
