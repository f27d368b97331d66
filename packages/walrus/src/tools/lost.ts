import { FrameKind, RecordType, segmentName } from "../format/format.js";
import type { CursorRecord } from "../format/record-codec.js";
import { segmentSeed } from "../format/segment-header.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { withFile } from "../recovery/recovery.js";
import { ScanWindow, windowBytes } from "../recovery/scan-window.js";
import type { LogEnd } from "../recovery/segment-scan.js";
import type { LogState } from "../state/log-state.js";
import { FrameRecords } from "../write/frame-records.js";
import type { LogDirectory } from "./log-directory.js";
import type { Replay } from "./replay.js";

/** Entries of one topic that are gone. */
export interface LostEntries {
  readonly topic: string;
  /** The first that is gone. */
  readonly first: number;
  /** The index after the last of which anything is known. */
  readonly next: number;
}

/** What is known of that which a cut takes away. */
export interface Survey {
  readonly entries: LostEntries[];
  /** Places of cursors, one sentence each. */
  readonly places: string[];
  /** Stretches that tell nothing any more, one sentence each. */
  readonly unread: string[];
  readonly bytes: number;
}

/** Says that a part of a segment cannot be read. */
export function unreadable(segment: number, at: number, next: number): string {
  return `Whatever else stood in the ${next - at} bytes from offset ${at} of ${segmentName(segment)} on, which cannot be read.`;
}

/** Reads what can still be read at the torn end of a log, and gives the entries that it tells of. */
export async function surveyLost(
  log: LogDirectory,
  { state, logId }: Replay,
  end: LogEnd,
): Promise<Survey> {
  const names = new Map<number, string>();
  const ends = new Map<number, number>();
  const places = new Map<string, CursorRecord>();
  const see = (topic: number, next: number): void =>
    void ends.set(topic, Math.max(next, ends.get(topic) ?? 0));
  for (const { id, name } of state.topics()) names.set(id, name);
  const unread: string[] = [];
  const { segment: number, end: from } = end;
  const bytes = await withFile(log.fileSystem, log.path(number), async (file, size) => {
    const window = new ScanWindow(file, size, new Uint8Array(windowBytes));
    const scanner = new FrameScanner(
      window,
      segmentSeed(logId ?? new Uint8Array(16), number, log.hasher),
      log.hasher,
    );
    const used = ((await window.lastNonZero(Math.min(from, size))) ?? from - 1) + 1;
    const give = (records: FrameRecords): void => {
      note(records, names, see);
      for (const place of records.cursors) places.set(`${place.topic} ${place.name}`, place);
    };
    await readTorn(scanner, from, used, give, (at, next) =>
      unread.push(unreadable(number, at, next)),
    );
    return used - from;
  });
  const entries: LostEntries[] = [];
  for (const [id, next] of ends) {
    const name = names.get(id);
    const first = name === undefined ? 1 : (state.topic(name)?.next ?? 1);
    if (next > first) entries.push({ topic: name ?? `(topic ${id})`, first, next });
  }
  return { entries, places: lostPlaces(state, names, places.values()), unread, bytes };
}

/** Places that differ from those that the log has without what is cut. */
function lostPlaces(
  state: LogState,
  names: ReadonlyMap<number, string>,
  places: Iterable<CursorRecord>,
): string[] {
  const sentences: string[] = [];
  for (const { topic: id, name, position } of places) {
    const topic = names.get(id) ?? `(topic ${id})`;
    const now = state.topic(topic)?.cursors.get(name);
    if (now === position) continue;
    const rest = now === undefined ? "is not stored any more" : `is at ${now} again`;
    sentences.push(
      `The place of cursor "${name}" in topic "${topic}": it was at ${position}, and ${rest}.`,
    );
  }
  return sentences;
}

/** Gives every sound frame from a place on, of a corrupt one the records before the corruption, and says what it passed over. */
async function readTorn(
  scanner: FrameScanner,
  from: number,
  end: number,
  give: (records: FrameRecords) => void,
  pass: (at: number, next: number) => void,
): Promise<void> {
  const records = new FrameRecords();
  for (let at = from; at < end; ) {
    const frame = await scanner.read(at, records);
    give(records);
    if (!frame.corrupt && frame.header.kind === FrameKind.seal) return;
    const next = frame.corrupt ? ((await scanner.find(at + 1)) ?? end) : frame.end;
    if (frame.corrupt) pass(at, next);
    at = next;
  }
}

function note(
  records: FrameRecords,
  names: Map<number, string>,
  see: (topic: number, next: number) => void,
): void {
  for (const { id, name, next } of records.declarations) {
    names.set(id, name);
    see(id, next);
  }
  for (let at = 0; at < records.count; at++) {
    if (records.types[at] === RecordType.append)
      see(records.topics[at] ?? 0, (records.indexes[at] ?? 0) + 1);
  }
}
