import type { File } from "@octopii/interfaces";
import {
  FrameKind,
  frameHeaderBytes,
  recordHeaderBytes,
  segmentHeaderBytes,
} from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { ScanWindow, windowBytes } from "../recovery/scan-window.js";
import { FrameRecords } from "../write/frame-records.js";
import { findRecord, placeBehind, readRecords } from "./loose-records.js";

/** Part of a segment that is to be read though it is corrupt. */
export interface CorruptPart {
  readonly path: string;
  readonly file: File;
  readonly size: number;
  readonly seed: bigint;
  readonly hasher: Hasher;
  /** Where the first frame begins. */
  readonly from: number;
  /** Up to where all is known to have been on stable storage. */
  readonly durable: number;
}

/** A stretch that cannot be read. */
export interface Unread {
  readonly at: number;
  readonly next: number;
  /** How many records that changed something may have stood there, at most. */
  readonly records: number;
}

/** Sound records in a row, and the stretch before them. */
interface Row {
  readonly before: Omit<Unread, "records">;
  readonly records: FrameRecords;
}

/**
 * Gives every sound record of a part of a segment, in order, until its seal. A frame that nothing durable follows counts as a write that was cut off:
 * whole or not at all. @param pass - told of stretches that cannot be read, between the records around them. @returns whether it came to the seal.
 */
export async function readAround(
  part: CorruptPart,
  give: (records: FrameRecords) => void,
  pass: (unread: Unread) => void,
): Promise<boolean> {
  const { file, size, seed, hasher, from, durable } = part;
  const window = new ScanWindow(file, size, new Uint8Array(Math.min(size, windowBytes)));
  const scanner = new FrameScanner(window, seed, hasher);
  const end = ((await window.lastNonZero(Math.min(from, size))) ?? from - 1) + 1;
  const records = new FrameRecords();
  for (let at = from; at < end; ) {
    const frame = await scanner.read(at, records);
    if (!frame.corrupt) {
      if (frame.header.kind === FrameKind.seal) return true;
      give(records);
      at = frame.end;
      continue;
    }
    if (at >= durable && (await scanner.find(at + 1, at + 1)) === null) {
      // The log ends here, so nothing that stood there counts.
      pass({ at, next: end, records: 0 });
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
    // Of a seal only the header is corrupt.
    if (isSeal && rows.length === 1 && rows[0]?.records.count === 0) return true;
    // A checkpoint only says again what is known from before.
    const count = at === segmentHeaderBytes ? 0 : (header?.count ?? 0);
    // A file that was cut within a frame tells of the log as it was there, like one that was cut between two.
    const unknown = header === null ? Number.POSITIVE_INFINITY : 0;
    const missing = isKnown
      ? Math.max(0, count - rows.reduce((sum, row) => sum + row.records.count, 0))
      : unknown;
    for (const { before, records: row } of rows) {
      const room = before.next - Math.max(before.at, at + frameHeaderBytes);
      const unread = { at: before.at, next: Math.min(before.next, Math.max(end, before.at)) };
      if (before.next > before.at)
        pass({ ...unread, records: Math.min(missing, Math.floor(room / recordHeaderBytes)) });
      give(row);
    }
    if (isSeal) return true;
    at = next;
  }
  return false;
}

/** What of a segment a corrupt frame takes up. */
interface CorruptFrame {
  /** What is before `from` and belongs to the first stretch that is unread. */
  readonly unreadFrom: number;
  readonly from: number;
  readonly limit: number;
  /** How many records it has; null if its header is corrupt. */
  readonly count: number | null;
}

/**
 * Reads what is sound of a corrupt frame. Each record has its own checksum, and is looked for byte by byte: the length of a corrupt one tells nothing,
 * unless it is the only one that is missing then.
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
    const rest = count === null ? null : await restBehind(part, at, limit, count - found - 1);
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

/** The records behind a corrupt one, if they are as many as are missing yet, up to the end of their frame. */
async function restBehind(part: CorruptPart, at: number, limit: number, count: number) {
  const from = await placeBehind(part, at, limit);
  if (from === null) return null;
  const records = new FrameRecords();
  const { end } = await readRecords(part, from, limit, records);
  return end === limit && records.count === count ? { from, records } : null;
}
