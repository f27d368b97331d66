import { RecordType } from "../format/format.js";
import type { CursorRecord, TopicDeclaration } from "../format/record-codec.js";
import type { LogState } from "../state/log-state.js";
import type { TopicIndex } from "../state/topic-index.js";
import type { FrameRecords } from "../write/frame-records.js";
import type { LostEntries } from "./lost.js";

/** A topic as it was before the corruption, and what has become of it. */
export interface RescuedTopic {
  readonly topic: TopicIndex;
  /** Null if it was declared behind the corruption. */
  readonly before: {
    readonly first: number;
    readonly next: number;
    readonly cursors: ReadonlyMap<string, number>;
  } | null;
  /** The lowest index from which on entries were cut or replaced; that of the next append if none were. */
  cutTo: number;
  /** As records say: entries below are gone by right. */
  truncatedTo: number;
  /** Entries below are gone because some that come after them are. */
  lostTo: number;
  /** How many records that cannot be read may have changed it since it was last known where it ends. */
  unread: number;
  /** Entries below may have been replaced by some that cannot be read, unless they have moved since. */
  doubtTo: number;
  readonly moved: Set<number>;
}

/** It takes two records to replace an entry: one that cuts it off, and one that appends the other. A single one shows in what comes next. */
const replacingRecords = 2;

/**
 * Takes what can still be read behind corruption into a log's state. Where entries of a topic are missing, or may have been replaced, it begins behind them;
 * every truncation that is known of counts.
 */
export class Salvage {
  readonly #state: LogState;
  readonly #names: ReadonlyMap<number, string>;
  readonly #topics = new Map<number, RescuedTopic>();

  /** @param state - of the log up to the corruption. It is changed. @param names - of the topics that are declared anywhere behind it, by their ids. */
  constructor(state: LogState, names: ReadonlyMap<number, string>) {
    this.#state = state;
    this.#names = names;
    for (const topic of state.topics()) {
      const { first, next } = topic;
      this.#add(topic, { first, next, cursors: new Map(topic.cursors) });
    }
  }

  get topics(): Iterable<RescuedTopic> {
    return this.#topics.values();
  }

  /** The entries that are gone, as far as those behind them tell. */
  lost(): LostEntries[] {
    const gone = [...this.#topics.values()].filter(
      ({ lostTo, truncatedTo }) => lostTo > truncatedTo,
    );
    return gone.map(({ topic, lostTo, truncatedTo }) => ({
      topic: topic.name,
      first: truncatedTo,
      next: lostTo,
    }));
  }

  /** Something stood here that cannot be read. @param records - how many at most. */
  passOver(records: number): void {
    if (records === 0) return;
    for (const rescued of this.#topics.values()) {
      rescued.unread += records;
      rescued.moved.clear();
    }
  }

  /** To be called at the end: has topics begin behind what may have been replaced. */
  settle(): void {
    for (const rescued of this.#topics.values()) {
      const { topic, moved } = rescued;
      let from = rescued.unread < replacingRecords ? rescued.doubtTo : topic.next;
      while (moved.has(from - 1)) from--;
      if (from <= topic.first) continue;
      rescued.lostTo = from;
      topic.truncateFront(from);
    }
  }

  /** Takes records that stand in `segment`. */
  apply(records: FrameRecords, segment: number): void {
    let declared = 0;
    let cursors = 0;
    for (let at = 0; at < records.count; at++) {
      const type = records.types[at];
      if (type === RecordType.topic) this.#declare(records.declarations[declared++]);
      else if (type === RecordType.cursor || type === RecordType.dropCursor)
        this.#setCursor(type, records.cursors[cursors++]);
      else at += this.#change(records, at, segment);
    }
  }

  /** Gives how many records beyond the one at `at` were taken with it. */
  #change(records: FrameRecords, at: number, segment: number): number {
    const rescued = this.#topicOf(records.topics[at] ?? 0);
    const { topic } = rescued;
    const index = records.indexes[at] ?? 0;
    switch (records.types[at]) {
      case RecordType.append:
        this.#goTo(rescued, index);
        return Math.max(0, topic.appendAll(records, at, segment) - 1);
      case RecordType.move:
        if (index < topic.first || index >= topic.next) return 0;
        topic.move(index, segment, records.offsets[at] ?? 0, records.lengths[at] ?? 0);
        rescued.moved.add(index);
        return 0;
      case RecordType.truncateBack:
        this.#goTo(rescued, index);
        return 0;
      case RecordType.truncateFront:
        truncateFront(rescued, index);
        return 0;
      default:
        return 0;
    }
  }

  /** Has the next append of a topic be `index`. */
  #goTo(rescued: RescuedTopic, index: number): void {
    const { topic } = rescued;
    rescued.doubtTo = rescued.unread < replacingRecords ? Math.min(rescued.doubtTo, index) : index;
    rescued.unread = 0;
    if (index > topic.next) {
      rescued.lostTo = index;
      topic.truncateFront(index);
    }
    const cutTo = Math.max(index, topic.first);
    if (cutTo === topic.next) return;
    topic.truncateBack(cutTo);
    rescued.cutTo = Math.min(rescued.cutTo, cutTo);
  }

  /** A new topic, or one that the head of a later segment restates. */
  #declare(said: TopicDeclaration | undefined): void {
    if (said === undefined) return;
    const rescued = this.#topicOf(said.id);
    truncateFront(rescued, said.first);
    this.#goTo(rescued, said.next);
  }

  #setCursor(type: number, cursor: CursorRecord | undefined): void {
    if (cursor === undefined) return;
    const { topic } = this.#topicOf(cursor.topic);
    if (type === RecordType.dropCursor) topic.cursors.delete(cursor.name);
    else topic.cursors.set(cursor.name, topic.clamp(cursor.position));
  }

  #topicOf(id: number): RescuedTopic {
    for (;;) {
      const known = this.#topics.get(id);
      if (known !== undefined) return known;
      // Ids are given without gaps: a topic whose declaration is corrupt comes before the next one that is known.
      const next = this.#topics.size + 1;
      let name = this.#names.get(next) ?? `(topic ${next})`;
      while (this.#state.topic(name) !== undefined) name += "'";
      this.#state.declare({ id: next, name, first: 1, next: 1 });
      const topic = this.#state.topic(name);
      if (topic !== undefined) this.#add(topic, null);
    }
  }

  #add(topic: TopicIndex, before: RescuedTopic["before"]): void {
    const { first, next } = topic;
    const doubt = { unread: 0, doubtTo: 0, moved: new Set<number>() };
    this.#topics.set(topic.id, {
      topic,
      before,
      cutTo: next,
      truncatedTo: first,
      lostTo: first,
      ...doubt,
    });
  }
}

function truncateFront(rescued: RescuedTopic, index: number): void {
  rescued.truncatedTo = Math.max(rescued.truncatedTo, index);
  if (index > rescued.topic.first) rescued.topic.truncateFront(index);
}
