import { withFile } from "../files.js";
import { FrameKind, RecordType, segmentName } from "../format/format.js";
import type { CursorRecord } from "../format/record-codec.js";
import { segmentSeed } from "../format/segment-header.js";
import type { LogDirectory } from "../recovery/directory.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { ScanWindow } from "../recovery/scan-window.js";
import type { LogEnd } from "../recovery/segment-scan.js";
import type { LogState } from "../state/log-state.js";
import { FrameRecords } from "../write/frame-records.js";
import type { Replay } from "./replay.js";

/** A range of lost entries in one topic. */
export interface LostEntries {
  readonly topic: string;
  /** The first lost index. */
  readonly first: number;
  /** The index after the last entry known to be lost. */
  readonly next: number;
}

/** The losses from truncating a torn tail, as far as it can be read. */
export interface TailLoss {
  readonly entries: LostEntries[];
  /** One sentence for each lost cursor position. */
  readonly positions: string[];
  /** One sentence for each unreadable region. */
  readonly unread: string[];
  readonly bytes: number;
}

/** Describes an unreadable region of a segment. */
export function describeUnreadable(segment: number, at: number, next: number): string {
  return `Any other records in the ${next - at} unreadable bytes at offset ${at} of ${segmentName(segment)}.`;
}

/** Reads the remains of a torn tail and reports the entries and cursor positions in it. */
export async function findTailLoss(
  log: LogDirectory,
  { state, logId }: Replay,
  end: LogEnd,
): Promise<TailLoss> {
  const names = new Map<number, string>();
  const ends = new Map<number, number>();
  const locations = new Map<string, CursorRecord>();
  const extendEnd = (topic: number, next: number): void =>
    void ends.set(topic, Math.max(next, ends.get(topic) ?? 0));
  for (const { id, name } of state.topics()) names.set(id, name);
  const unread: string[] = [];
  const { segment: number, end: from } = end;
  const bytes = await withFile(log.fileSystem, log.path(number), async (file, size) => {
    const window = new ScanWindow(file, size);
    const scanner = new FrameScanner(
      window,
      segmentSeed(logId ?? new Uint8Array(16), number, log.hasher),
      log.hasher,
    );
    const used = ((await window.lastNonZero(Math.min(from, size))) ?? from - 1) + 1;
    const emit = (records: FrameRecords): void => {
      collectEnds(records, names, extendEnd);
      for (const location of records.cursors)
        locations.set(`${location.topic} ${location.name}`, location);
    };
    await readTorn(scanner, from, used, emit, (at, next) =>
      unread.push(describeUnreadable(number, at, next)),
    );
    return used - from;
  });
  const entries: LostEntries[] = [];
  for (const [id, next] of ends) {
    const name = names.get(id);
    const first = name === undefined ? 1 : (state.topic(name)?.next ?? 1);
    if (next > first) entries.push({ topic: name ?? `(topic ${id})`, first, next });
  }
  return {
    entries,
    positions: describeLostPositions(state, names, locations.values()),
    unread,
    bytes,
  };
}

/** Describes the cursor positions that differ from those in the truncated log. */
function describeLostPositions(
  state: LogState,
  names: ReadonlyMap<number, string>,
  locations: Iterable<CursorRecord>,
): string[] {
  const sentences: string[] = [];
  for (const { topic: id, name, position } of locations) {
    const topic = names.get(id) ?? `(topic ${id})`;
    const now = state.topic(topic)?.cursors.get(name);
    if (now === position) continue;
    const rest = now === undefined ? "is no longer stored" : `is back at ${now}`;
    sentences.push(`Cursor "${name}" in topic "${topic}" was at ${position} and ${rest}.`);
  }
  return sentences;
}

/**
 * Emits every valid frame from `from` on, and the valid leading records of each corrupt frame.
 * Reports the skipped regions to `onSkip`.
 */
async function readTorn(
  scanner: FrameScanner,
  from: number,
  end: number,
  emit: (records: FrameRecords) => void,
  onSkip: (at: number, next: number) => void,
): Promise<void> {
  const records = new FrameRecords();
  for (let at = from; at < end; ) {
    const frame = await scanner.read(at, records);
    emit(records);
    if (!frame.corrupt && frame.header.kind === FrameKind.seal) return;
    const next = frame.corrupt ? ((await scanner.find(at + 1)) ?? end) : frame.end;
    if (frame.corrupt) onSkip(at, next);
    at = next;
  }
}

function collectEnds(
  records: FrameRecords,
  names: Map<number, string>,
  extendEnd: (topic: number, next: number) => void,
): void {
  for (const { id, name, next } of records.declarations) {
    names.set(id, name);
    extendEnd(id, next);
  }
  for (let at = 0; at < records.count; at++) {
    if (records.types[at] === RecordType.append)
      extendEnd(records.topics[at] ?? 0, (records.indexes[at] ?? 0) + 1);
  }
}
