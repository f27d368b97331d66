import type { File } from "@octopii/interfaces";
import {
  FrameKind,
  RecordType,
  recordHeaderBytes,
  segmentHeaderBytes,
  temporarySuffix,
} from "../format/format.js";
import { encodeCursorName } from "../format/record-codec.js";
import { segmentSeed } from "../format/segment-header.js";
import { readExactly } from "../recovery/read-exactly.js";
import { withFile } from "../recovery/recovery.js";
import type { LogEnd } from "../recovery/segment-scan.js";
import { FrameBuilder } from "../write/frame-builder.js";
import type { FrameRecords } from "../write/frame-records.js";
import { removeIfThere } from "../write/whole-file.js";
import { copyBytes } from "./backup.js";
import type { LogDirectory } from "./log-directory.js";
import { type LostEntries, unreadable } from "./lost.js";
import { readAround } from "./read-around.js";
import type { Replay } from "./replay.js";
import { Salvage, type RescuedTopic } from "./salvage.js";

/** A commit that has reached this length is written. */
const commitBytes = 4 * 1024 * 1024;

/** What is behind corruption, and can be told of it. */
export interface Findings {
  readonly lost: readonly LostEntries[];
  /** Stretches that tell nothing any more, one sentence each. */
  readonly unread: readonly string[];
  readonly lostBytes: number;
  /**
   * Puts what could be read, or nothing, in the place of all that is there from the corruption on, in one step. @param note - told the checksum of the last
   * frame before that.
   */
  readonly write: (withRescued: boolean, note: (last: bigint) => Promise<void>) => Promise<void>;
}

/** Reads all that is sound from the end of the sound part of a log on. Changes nothing yet but `replay.state`. */
export async function readBehind(
  log: LogDirectory,
  replay: Replay,
  end: LogEnd,
): Promise<Findings> {
  const logId = replay.logId ?? new Uint8Array(16);
  const later = log.contents.segments.filter((number) => number >= end.segment);
  const unread: string[] = [];
  let lostBytes = 0;
  // A log that was closed was durable up to there, even if its last segments are missing now.
  const { segment: last, end: closedAt } = replay.mark ?? {
    segment: log.contents.segments.at(-1) ?? 0,
    end: 0,
  };
  const read = async (
    segment: number,
    give: Parameters<typeof readAround>[1],
    pass: Parameters<typeof readAround>[2],
  ): Promise<boolean> => {
    const path = log.path(segment);
    const from = segment === end.segment ? end.end : segmentHeaderBytes;
    const seed = segmentSeed(logId, segment, log.hasher);
    const durable = segment < last ? Number.POSITIVE_INFINITY : closedAt;
    const part = { path, seed, hasher: log.hasher, from, durable };
    return withFile(log.fileSystem, path, (file, size) =>
      readAround({ ...part, file, size }, give, pass),
    );
  };
  const names = new Map<number, string>();
  for (const segment of later) {
    const learn: Parameters<typeof readAround>[1] = ({ declarations }) => {
      for (const { id, name } of declarations) names.set(id, name);
    };
    await read(segment, learn, ({ at, next }) => {
      lostBytes += next - at;
      unread.push(unreadable(segment, at, next));
    });
  }
  const rescue = new Salvage(replay.state, names);
  let due: number | null = end.segment;
  for (const segment of later) {
    if (segment !== due) rescue.passOver(Number.POSITIVE_INFINITY);
    const apply = (records: FrameRecords): void => rescue.apply(records, segment);
    const isWhole = await read(segment, apply, ({ records }) => rescue.passOver(records));
    due = isWhole ? segment + 1 : null;
  }
  rescue.settle();
  return {
    lost: rescue.lost(),
    unread,
    lostBytes,
    write: (withRescued, note) =>
      new CarryOver(log, logId, end).write(withRescued ? rescue.topics : [], note),
  };
}

/** Writes a segment anew: what is sound of it, and behind that what was rescued. */
class CarryOver {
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
    topics: Iterable<RescuedTopic>,
    note: (last: bigint) => Promise<void>,
  ): Promise<void> {
    const { fileSystem, directory, path } = this.#log;
    const final = path(this.#end.segment);
    const temporary = final + temporarySuffix;
    await removeIfThere(fileSystem, temporary);
    const target = await fileSystem.open(temporary, { mode: "create" });
    try {
      await withFile(fileSystem, final, (source) =>
        copyBytes(source, target, final, this.#end.end),
      );
      for (const topic of topics) await this.#writeTopic(target, topic);
      await this.#commit(target);
      await target.sync();
    } finally {
      await target.close();
    }
    await note(this.#previous);
    await fileSystem.rename(temporary, final);
    await fileSystem.syncDirectory(directory);
  }

  async #writeTopic(target: File, { topic, before, cutTo }: RescuedTopic): Promise<void> {
    const frame = this.#frame;
    const { id, name, first } = topic;
    if (before === null) frame.addTopic(id, name, 1, 1);
    const next = Math.min(cutTo, before?.next ?? 1);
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

  /** @param next - the index of the next append: entries below it were there before, and have moved. */
  async #writeEntries(
    target: File,
    { id, runs }: RescuedTopic["topic"],
    next: number,
  ): Promise<void> {
    const { segment, end } = this.#end;
    for (const { table, first, next: last } of runs) {
      const { places } = table;
      if (places === null || table.segment < segment) continue;
      const path = this.#log.path(table.segment);
      await withFile(this.#log.fileSystem, path, async (source) => {
        for (let index = first; index < last; index++) {
          const at = (index - table.first) * 2;
          const offset = places[at] ?? 0;
          if (table.segment === segment && offset < end) continue;
          const payload = new Uint8Array(places[at + 1] ?? 0);
          await readExactly(source, payload, offset + recordHeaderBytes, path);
          this.#frame.add(index < next ? RecordType.move : RecordType.append, id, index, payload);
          if (this.#frame.byteLength >= commitBytes) await this.#commit(target);
        }
      });
    }
  }

  async #commit(target: File): Promise<void> {
    if (this.#frame.count === 0) return;
    const { hasher } = this.#log;
    const seed = segmentSeed(this.#logId, this.#end.segment, hasher);
    // The file gets its name when all of it is on stable storage.
    const place = {
      seed,
      position: this.#position,
      previous: this.#previous,
      durable: this.#position,
    };
    const { buffers, byteLength, checksum } = this.#frame.finish(FrameKind.commit, place, hasher);
    await target.write(buffers, this.#position);
    this.#position += byteLength;
    this.#previous = checksum;
    this.#frame.clear();
  }
}
