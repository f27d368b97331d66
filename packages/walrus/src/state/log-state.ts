import {
  formatVersion,
  frameHeaderBytes,
  isCursorType,
  maxTopicId,
  RecordType,
  recordHeaderBytes,
  segmentHeaderBytes,
  topicPayloadPrefixBytes,
} from "../format/format.ts";
import type { CursorRecord, TopicDeclaration } from "../format/record-codec.ts";
import type { RunEntry } from "../format/segment-footer.ts";
import type { FrameBuilder } from "../write/frame-builder.ts";
import type { FrameRecords } from "../write/frame-records.ts";
import { EntryTable } from "./entry-table.ts";
import { SegmentTable } from "./segment-table.ts";
import { type LiveCursor, TopicIndex } from "./topic-index.ts";

/**
 * The in-memory state of the log: topics, entry locations and cursors. Both recovery and completed
 * writes update it one whole frame at a time.
 */
export class LogState {
  readonly segments: SegmentTable = new SegmentTable();
  /** The version of the last segment, which the next one gets too. */
  formatVersion: number = formatVersion;
  readonly #byId = new Map<number, TopicIndex>();
  readonly #byName = new Map<string, TopicIndex>();
  /** The positions of open cursors and tail iterators, by the name of their topic. */
  readonly #watched = new Map<string, Set<LiveCursor>>();
  #highestId = 0;
  #headBytes = segmentHeaderBytes + frameHeaderBytes;

  /** The size of a segment header plus a checkpoint of this state. */
  get headBytes(): number {
    return this.#headBytes;
  }

  /** The highest topic ID in the records and indexes applied so far, even of a deleted topic. */
  get highestId(): number {
    return this.#highestId;
  }

  /**
   * Returns the first ID after `previous` that no topic has, wrapping around at the end. IDs are
   * reused as late as possible: a repair that cannot read a deletion and the next declaration would
   * otherwise put the new topic's entries into the old one.
   */
  findFreeId(previous: number): number {
    let id = previous;
    do id = (id % maxTopicId) + 1;
    while (this.#byId.has(id));
    return id;
  }

  topic(name: string): TopicIndex | undefined {
    return this.#byName.get(name);
  }

  topicById(id: number): TopicIndex | undefined {
    return this.#byId.get(id);
  }

  /** All topics, in the order in which they were first used. */
  topics(): IterableIterator<TopicIndex> {
    return this.#byId.values();
  }

  /** Returns the nearest index within the written bounds of a topic. */
  clamp(topic: string, position: number): number {
    return this.#byName.get(topic)?.clamp(position) ?? 1;
  }

  /** Registers a position so that truncations adjust it. The topic need not exist yet. */
  watch(topic: string, location: LiveCursor): void {
    const locations = this.#watched.get(topic);
    if (locations === undefined) this.#watched.set(topic, new Set([location]));
    else locations.add(location);
  }

  unwatch(topic: string, location: LiveCursor): void {
    const locations = this.#watched.get(topic);
    if (locations?.delete(location) && locations.size === 0) this.#watched.delete(topic);
  }

  /** Applies a commit frame of `segment`. Returns the first inconsistency, or null. */
  applyCommit(records: FrameRecords, segment: number): Inconsistency | null {
    let declared = 0;
    let cursors = 0;
    for (let at = 0; at < records.count; at++) {
      const type = records.types[at];
      const appended = type === RecordType.append ? this.#append(records, at, segment) : 0;
      if (appended > 0) {
        at += appended - 1;
        continue;
      }
      let problem: string | null;
      if (type === RecordType.topic) problem = this.#declareNew(records.declarations[declared++]);
      else if (isCursorType(type)) problem = this.#setCursor(type ?? 0, records.cursors[cursors++]);
      else problem = this.#applyRecord(records, at, segment);
      if (problem !== null) return { problem, offset: records.offsets[at] ?? 0 };
    }
    return null;
  }

  /** Loads topics and cursors from a checkpoint. Their live entries are in earlier segments. */
  loadCheckpoint(records: FrameRecords): Inconsistency | null {
    let declared = 0;
    let cursors = 0;
    for (let at = 0; at < records.count; at++) {
      const type = records.types[at];
      const problem =
        type === RecordType.topic
          ? this.declare(records.declarations[declared++])
          : this.#setCursor(type ?? 0, records.cursors[cursors++]);
      if (problem !== null) return { problem, offset: records.offsets[at] ?? 0 };
    }
    return null;
  }

  /** Checks that a checkpoint agrees with the state built from the earlier segments. */
  matchCheckpoint(records: FrameRecords): Inconsistency | null {
    const topics = [...this.#byId.values()];
    for (const [at, listed] of records.declarations.entries()) {
      const topic = topics[at];
      const same =
        topic?.id === listed.id &&
        topic.name === listed.name &&
        topic.first === listed.first &&
        topic.next === listed.next;
      if (!same)
        return {
          problem: `the checkpoint disagrees with earlier records about topic "${listed.name}"`,
          offset: records.offsets[at] ?? 0,
        };
    }
    if (topics.length !== records.declarations.length) {
      return {
        problem: `the checkpoint lists ${records.declarations.length} topics instead of ${topics.length}`,
        offset: 0,
      };
    }
    const cursors = [...this.#listCursors()].map(describeCursor);
    const listedCursors = records.cursors.map(describeCursor);
    if (
      cursors.length === listedCursors.length &&
      cursors.every((cursor, at) => cursor === listedCursors[at])
    )
      return null;
    return {
      problem: "the checkpoint disagrees with earlier records about the cursors",
      offset: 0,
    };
  }

  /** Adds the records of a checkpoint to a frame. */
  writeCheckpoint(frame: FrameBuilder): void {
    for (const { id, name, first, next } of this.#byId.values())
      frame.addTopic(id, name, first, next);
    for (const { topic, name, position, next } of this.#listCursors()) {
      if (next === position) frame.addCursor(topic, name, position);
      else frame.addAck(topic, name, { first: position, next });
    }
  }

  /** Yields the cursor records of a checkpoint: each position, followed by its ranges. */
  *#listCursors(): IterableIterator<CursorRecord> {
    for (const { id: topic, cursors } of this.#byId.values()) {
      for (const [name, position] of cursors.positions) {
        yield { topic, name, position, next: position };
        for (const { first, next } of cursors.acknowledged.get(name) ?? [])
          yield { topic, name, position: first, next };
      }
    }
  }

  /**
   * Indexes the runs of a sealed segment. Call it in segment order. A run of a deleted topic may
   * have the ID of a newer one, but each live entry of that topic is in a later run, which wins.
   */
  addSealedRuns(segment: number, runs: readonly RunEntry[]): void {
    for (const { topic: id, first, count, bytes, recordAt } of runs) {
      this.#highestId = Math.max(this.#highestId, id);
      const topic = this.#byId.get(id);
      if (topic === undefined) {
        // The topic was deleted, so its entries count as written and then dropped.
        this.segments.countBytes(segment, bytes);
        this.segments.countBytes(segment, -bytes);
        continue;
      }
      topic.addSealedRun(new EntryTable(segment, first, count, null, recordAt), bytes);
    }
  }

  /** Returns a topic with live entries that are in no segment, or null. */
  incompleteTopic(): TopicIndex | null {
    for (const topic of this.#byId.values()) {
      if (topic.missing !== null) return topic;
    }
    return null;
  }

  #declareNew(topic: TopicDeclaration | undefined): string | null {
    if (topic !== undefined && topic.first !== topic.next)
      return `new topic "${topic.name}" already has entries`;
    return this.declare(topic);
  }

  /**
   * Adds a topic whose entries, if any, are in other segments. Returns a description of any
   * inconsistency.
   */
  declare(topic: TopicDeclaration | undefined): string | null {
    if (topic === undefined) return "invalid topic record";
    if (topic.id === 0 || this.#byId.has(topic.id))
      return `topic "${topic.name}" has ID ${topic.id}, which is not free`;
    if (this.#byName.has(topic.name)) return `topic "${topic.name}" is declared twice`;
    const index = new TopicIndex(topic, this.segments);
    this.#byId.set(topic.id, index);
    this.#byName.set(topic.name, index);
    this.#headBytes += getTopicBytes(topic.name);
    this.#highestId = Math.max(this.#highestId, topic.id);
    return null;
  }

  /**
   * Removes a topic. A cursor that was opened while the deletion was being written belongs to the
   * next topic of that name, so watched positions move to the start of that one.
   */
  delete(topic: TopicIndex): void {
    const bytes = getTopicBytes(topic.name) + topic.cursors.bytes;
    topic.truncateBack(topic.first);
    this.#byId.delete(topic.id);
    this.#byName.delete(topic.name);
    this.#resizeHead(-bytes);
    topic.recordTruncation(1);
    for (const location of this.#watched.get(topic.name) ?? []) location.position = 1;
  }

  #setCursor(type: number, cursor: CursorRecord | undefined): string | null {
    const topic = this.#byId.get(cursor?.topic ?? 0);
    if (cursor === undefined || topic === undefined)
      return "a cursor refers to an undeclared topic";
    const before = topic.cursors.bytes;
    topic.cursors.apply(type, cursor, topic);
    this.#resizeHead(topic.cursors.bytes - before);
    return null;
  }

  #resizeHead(change: number): void {
    this.#headBytes += change;
    if (change < 0) this.segments.capHeads(this.#headBytes);
  }

  /**
   * Applies the consecutive appends to one topic starting at `at`. Returns their count, or 0 if the
   * first is invalid.
   */
  #append(records: FrameRecords, at: number, segment: number): number {
    return this.#byId.get(records.topics[at] ?? 0)?.appendAll(records, at, segment) ?? 0;
  }

  #applyRecord(records: FrameRecords, at: number, segment: number): string | null {
    const id = records.topics[at] ?? 0;
    const index = records.indexes[at] ?? 0;
    const topic = this.#byId.get(id);
    if (topic === undefined) return `a record refers to undeclared topic ${id}`;
    if (!Number.isSafeInteger(index))
      return `an index in topic "${topic.name}" is not a safe integer`;
    const type = records.types[at] ?? 0;
    const cursorBytes = topic.cursors.bytes;
    switch (type) {
      case RecordType.append:
        // Valid appends were already applied in bulk by `#append`.
        return `found entry ${index} of topic "${topic.name}" where ${topic.next} was expected`;
      case RecordType.move:
        if (index < topic.first || index >= topic.next)
          return `moved entry ${index} of topic "${topic.name}" does not exist`;
        topic.move(index, segment, records.offsets[at] ?? 0, records.lengths[at] ?? 0);
        return null;
      case RecordType.truncateBack:
        if (index < topic.first || index >= topic.next)
          return `back truncation of topic "${topic.name}" at ${index} is out of range`;
        topic.truncateBack(index);
        break;
      case RecordType.truncateFront:
        if (index <= topic.first)
          return `front truncation of topic "${topic.name}" at ${index} is out of range`;
        topic.truncateFront(index);
        break;
      case RecordType.deleteTopic:
        this.delete(topic);
        return null;
      default:
        return `unknown record type ${type}`;
    }
    // A truncation also moves the stored cursors and the watched positions.
    this.#resizeHead(topic.cursors.bytes - cursorBytes);
    for (const location of this.#watched.get(topic.name) ?? [])
      location.position = topic.clamp(location.position);
    return null;
  }
}

function getTopicBytes(name: string): number {
  return recordHeaderBytes + topicPayloadPrefixBytes + Buffer.byteLength(name);
}

function describeCursor({ topic, name, position, next }: CursorRecord): string {
  return `${topic} ${position} ${next} ${name}`;
}

/** A frame with valid checksums that contradicts the log state. */
export interface Inconsistency {
  readonly problem: string;
  /** The offset of the record in its segment, or 0 if the whole frame is at fault. */
  readonly offset: number;
}
