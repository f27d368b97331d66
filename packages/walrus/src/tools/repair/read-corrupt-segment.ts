import {
  FrameKind,
  frameHeaderBytes,
  recordHeaderBytes,
  segmentHeaderBytes,
} from "../../format/format.ts";
import { FrameScanner } from "../../recovery/frame-scanner.ts";
import { ScanWindow } from "../../recovery/scan-window.ts";
import { findTornWrite } from "../../recovery/torn-write.ts";
import { FrameRecords } from "../../write/frame-records.ts";
import { type CorruptSegment, findRecord, readRecordEnd, readRecords } from "./record-search.ts";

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

/** How a segment ends. */
export interface SegmentEnd {
  readonly isSealed: boolean;
  /** The checksum of the last frame, not counting a torn write. Null if it is unknown. */
  readonly checksum: bigint | null;
  readonly tornBytes?: number;
}

/**
 * Emits every valid record of a segment, in order, up to the seal or a torn write.
 * @param onSkip - called for each unreadable region, in order with the records.
 */
export async function readCorruptSegment(
  part: CorruptSegment,
  emit: (records: FrameRecords, isWholeCheckpoint: boolean) => void,
  onSkip: (unread: Unread) => void,
): Promise<SegmentEnd> {
  const { file, size, seed, hasher } = part;
  const window = new ScanWindow(file, size);
  const scanner = new FrameScanner(window, seed, hasher);
  // Trailing zeros are preallocated space, in which no frame starts.
  const end = ((await window.lastNonZero(0)) ?? 0) + 1;
  const records = new FrameRecords();
  let checksum: bigint | null = null;
  for (let at = segmentHeaderBytes; at < end;) {
    const frame = await scanner.read(at, records);
    const header = frame.corrupt ? await scanner.headerAt(at) : frame.header;
    // The frames on the two sides of a broken chain are from different copies of the log.
    if (header !== null && checksum !== null && header.previous !== checksum)
      onSkip({ at, next: at, records: Number.POSITIVE_INFINITY });
    if (header?.kind === FrameKind.seal) return { isSealed: true, checksum: header.checksum };
    if (!frame.corrupt) {
      emit(records, frame.header.kind === FrameKind.checkpoint);
      ({ checksum } = frame.header);
      at = frame.end;
      continue;
    }
    if (part.mayBeTorn && frame.torn && (await isTornWrite(window, scanner, at)))
      return { isSealed: false, checksum, tornBytes: end - at };
    const from = at + frameHeaderBytes;
    // A valid header gives the frame's extent and record count. Without one, the damage is taken to
    // reach the next valid frame header.
    const isKnown = header !== null && from + header.bodyBytes <= size;
    const limit = isKnown ? from + header.bodyBytes : ((await scanner.find(at + 1)) ?? size);
    const count = isKnown ? header.count : null;
    const body = { unreadFrom: isKnown ? from : at, from, limit, count };
    const { rows, isSeal } = await readRows(part, window, body);
    const found = rows.reduce((sum, row) => sum + row.records.count, 0);
    // If every record is valid although the frame is not, one of them is from another write.
    if (found === count) onSkip({ at, next: limit, records: 1 });
    // The first frame is a checkpoint, which repeats the state at the end of the previous segment.
    // If that segment was read to its end, unreadable records here lose nothing.
    const isRedundant = isKnown && at === segmentHeaderBytes && part.followsSeal;
    const missing = isRedundant ? 0 : Math.max(0, (count ?? Number.POSITIVE_INFINITY) - found);
    for (const { before, records: row } of rows) {
      const room = Math.max(0, before.next - Math.max(before.at, from));
      onSkip({ ...before, records: Math.min(missing, Math.floor(room / recordHeaderBytes)) });
      emit(row, false);
    }
    checksum = isKnown ? header.checksum : null;
    if (isSeal) return { isSealed: true, checksum: null };
    at = limit;
  }
  return { isSealed: false, checksum };
}

/** Whether opening the log would truncate the invalid frame at `at` as never acknowledged. */
async function isTornWrite(
  window: ScanWindow,
  scanner: FrameScanner,
  at: number,
): Promise<boolean> {
  // The frame was once durable if it is the checkpoint, or if a later frame has a `durable` offset
  // past its start. A frame with a `patch` is not truncated either: opening restores its bit.
  if (at === segmentHeaderBytes || (await scanner.find(at + 1, at + 1)) !== null) return false;
  return (await findTornWrite(window, scanner, at))?.patch === null;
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
  part: CorruptSegment,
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
async function readRemainingRecords(
  part: CorruptSegment,
  at: number,
  limit: number,
  count: number,
) {
  const from = await readRecordEnd(part, at, limit);
  if (from === null) return null;
  const records = new FrameRecords();
  const { end } = await readRecords(part, from, limit, records);
  return end === limit && records.count === count ? { from, records } : null;
}
