import type { File } from "@octopii/interfaces";
import { copyBytes, readBytes, withFile, writeAndSync } from "../files.js";
import {
  FrameKind,
  RecordType,
  recordHeaderBytes,
  segmentHeaderBytes,
  temporarySuffix,
} from "../format/format.js";
import { encodeCursorName } from "../format/record-codec.js";
import { segmentSeed } from "../format/segment-header.js";
import type { LogDirectory } from "../recovery/directory.js";
import type { LogEnd } from "../recovery/segment-scan.js";
import { removeIfExists } from "../write/atomic-file.js";
import { FrameBuilder } from "../write/frame-builder.js";
import type { FrameRecords } from "../write/frame-records.js";
import { locateAfter } from "./drop-missing.js";
import { readCorruptSegment } from "./read-corrupt-segment.js";
import type { Replay } from "./replay.js";
import { Salvage, type SalvagedTopic } from "./salvage.js";
import { describeUnreadable, type LostEntries } from "./tail-loss.js";

/** A commit is written once it reaches this size. */
const commitBytes = 4 * 1024 * 1024;

/** The result of reading past a corrupt region. */
export interface Findings {
  readonly lost: readonly LostEntries[];
  /** One sentence for each unreadable region. */
  readonly unread: readonly string[];
  readonly lostBytes: number;
  /**
   * Atomically replaces everything from the corruption onwards by the salvaged records, or by
   * nothing.
   * @param beforeRename - called with the checksum of the new last frame before the replacement.
   */
  readonly write: (
    withSalvaged: boolean,
    beforeRename: (last: bigint) => Promise<void>,
  ) => Promise<void>;
}

/** Reads all valid records after the valid prefix of a log. Modifies only `replay.state`. */
export async function readAfterCorruption(
  log: LogDirectory,
  replay: Replay,
  end: LogEnd,
): Promise<Findings> {
  const logId = replay.logId ?? new Uint8Array(16);
  const later = log.contents.segments.filter((number) => number >= end.segment);
  const unread: string[] = [];
  let lostBytes = 0;
  // A cleanly closed log was durable up to the marker, even if its last segments are now missing.
  const { segment: last, end: closedAt } = replay.marker ?? {
    segment: log.contents.segments.at(-1) ?? 0,
    end: 0,
  };
  const read = async (
    segment: number,
    emit: Parameters<typeof readCorruptSegment>[1],
    onSkip: Parameters<typeof readCorruptSegment>[2],
  ): Promise<boolean> => {
    const path = log.path(segment);
    const from = segment === end.segment ? end.end : segmentHeaderBytes;
    const seed = segmentSeed(logId, segment, log.hasher);
    const durable = segment < last ? Number.POSITIVE_INFINITY : closedAt;
    const part = { path, seed, hasher: log.hasher, from, durable };
    return withFile(log.fileSystem, path, (file, size) =>
      readCorruptSegment({ ...part, file, size }, emit, onSkip),
    );
  };
  const names = new Map<number, string>();
  for (const segment of later) {
    const learn: Parameters<typeof readCorruptSegment>[1] = ({ declarations }) => {
      for (const { id, name } of declarations) names.set(id, name);
    };
    await read(segment, learn, ({ at, next }) => {
      lostBytes += next - at;
      unread.push(describeUnreadable(segment, at, next));
    });
  }
  const salvage = new Salvage(replay.state, names);
  let due: number | null = end.segment;
  for (const segment of later) {
    if (segment !== due) salvage.skipUnreadable(Number.POSITIVE_INFINITY);
    const apply = (records: FrameRecords): void => salvage.apply(records, segment);
    const isComplete = await read(segment, apply, ({ records }) => salvage.skipUnreadable(records));
    due = isComplete ? segment + 1 : null;
  }
  salvage.finish();
  return {
    lost: salvage.lost(),
    unread,
    lostBytes,
    write: (withSalvaged, beforeRename) =>
      new SegmentRewrite(log, logId, end).write(withSalvaged ? salvage.topics : [], beforeRename),
  };
}

/** Rewrites a segment as its valid prefix followed by the salvaged records. */
class SegmentRewrite {
  readonly #log: LogDirectory;
  readonly #logId: Uint8Array;
  readonly #end: LogEnd;
  readonly #frame = new FrameBuilder();
  #position: number;
  #previous: bigint;

  constructor(log: LogDirectory, logId: Uint8Array, end: LogEnd) {
    this.#log = log;
    this.#logId = logId;
    this.#end = end;
    this.#position = end.end;
    this.#previous = end.previous;
  }

  async write(
    topics: Iterable<SalvagedTopic>,
    beforeRename: (last: bigint) => Promise<void>,
  ): Promise<void> {
    const { fileSystem, directory, path } = this.#log;
    const final = path(this.#end.segment);
    const temporary = final + temporarySuffix;
    await removeIfExists(fileSystem, temporary);
    await writeAndSync(fileSystem, temporary, "create", async (target) => {
      await withFile(fileSystem, final, (source) =>
        copyBytes(source, target, final, 0, this.#end.end),
      );
      for (const topic of topics) await this.#writeTopic(target, topic);
      await this.#commit(target);
    });
    await beforeRename(this.#previous);
    await fileSystem.rename(temporary, final);
    await fileSystem.syncDirectory(directory);
  }

  async #writeTopic(
    target: File,
    { topic, before, backTruncatedTo }: SalvagedTopic,
  ): Promise<void> {
    const frame = this.#frame;
    const { id, name, first } = topic;
    if (before === null) frame.addTopic(id, name, 1, 1);
    const next = Math.min(backTruncatedTo, before?.next ?? 1);
    if (before !== null && next < before.next) frame.add(RecordType.truncateBack, id, next, null);
    if (first > (before?.first ?? 1)) frame.add(RecordType.truncateFront, id, first, null);
    await this.#writeEntries(target, topic, Math.max(next, first));
    for (const [cursor, position] of topic.cursors) {
      if (before?.cursors.get(cursor) !== position) frame.addCursor(id, cursor, position);
    }
    for (const cursor of before?.cursors.keys() ?? []) {
      if (!topic.cursors.has(cursor))
        frame.add(RecordType.dropCursor, id, 1, encodeCursorName(cursor));
    }
  }

  /**
   * @param next - the index of the next append. Lower entries already exist and are written as
   *   moves.
   */
  async #writeEntries(
    target: File,
    { id, runs }: SalvagedTopic["topic"],
    next: number,
  ): Promise<void> {
    const { segment, end } = this.#end;
    for (const { table, first, next: last } of runs) {
      const { locations } = table;
      if (locations === null || table.segment < segment) continue;
      const path = this.#log.path(table.segment);
      await withFile(this.#log.fileSystem, path, async (source) => {
        for (let index = first; index < last; index++) {
          const at = (index - table.first) * 2;
          const offset = locations[at] ?? 0;
          if (table.segment === segment && offset < end) continue;
          const payload = await readBytes(
            source,
            locations[at + 1] ?? 0,
            offset + recordHeaderBytes,
            path,
          );
          this.#frame.add(index < next ? RecordType.move : RecordType.append, id, index, payload);
          if (this.#frame.byteLength >= commitBytes) await this.#commit(target);
        }
      });
    }
  }

  async #commit(target: File): Promise<void> {
    if (this.#frame.count === 0) return;
    const { hasher } = this.#log;
    // The file is renamed only after it is fully synced, so all earlier frames count as durable.
    const end = { ...this.#end, end: this.#position, previous: this.#previous };
    const location = locateAfter(end, this.#logId, hasher);
    const { buffers, byteLength, checksum } = this.#frame.finish(
      FrameKind.commit,
      location,
      hasher,
    );
    await target.write(buffers, this.#position);
    this.#position += byteLength;
    this.#previous = checksum;
    this.#frame.clear();
  }
}
