import { RecordType } from "../format/format.js";
import type { CursorRecord, TopicDeclaration } from "../format/record-codec.js";
import type { LogState } from "../state/log-state.js";
import type { TopicIndex } from "../state/topic-index.js";
import type { FrameRecords } from "../write/frame-records.js";
import type { LostEntries } from "./tail-loss.js";

/** A topic's state before the corruption and after salvaging. */
export interface SalvagedTopic {
  readonly topic: TopicIndex;
  /** Null if the topic was declared after the corruption. */
  readonly before: {
    readonly first: number;
    readonly next: number;
    readonly cursors: ReadonlyMap<string, number>;
  } | null;
  /** The lowest index of any back truncation, or the topic's earlier end if there was none. */
  backTruncatedTo: number;
  /** Entries below this index were dropped by front truncation records. */
  truncatedTo: number;
  /** Entries below this index are lost, because they or later entries are unreadable. */
  lostTo: number;
  /** How many unreadable records may have changed the topic since its end was last known. */
  unread: number;
  /**
   * Entries below this index may have been replaced by unreadable records, unless they have moved
   * since.
   */
  uncertainTo: number;
  readonly moved: Set<number>;
}

/**
 * Replacing an entry takes two records, a truncation and an append. A single missing record is
 * evident from the records after it.
 */
const replacingRecords = 2;

/**
 * Applies the readable records after a corrupt region to a log's state. A topic with missing or
 * possibly replaced entries is truncated to start after them. All readable truncations are
 * honored.
 */
export class Salvage {
  readonly #state: LogState;
  readonly #names: ReadonlyMap<number, string>;
  readonly #topics = new Map<number, SalvagedTopic>();

  /**
   * @param state - the state up to the corruption. It is modified.
   * @param names - the names of topics declared after the corruption, by ID.
   */
  constructor(state: LogState, names: ReadonlyMap<number, string>) {
    this.#state = state;
    this.#names = names;
    for (const topic of state.topics()) {
      const { first, next } = topic;
      this.#add(topic, { first, next, cursors: new Map(topic.cursors) });
    }
  }

  get topics(): Iterable<SalvagedTopic> {
    return this.#topics.values();
  }

  /** Returns the lost entries, as far as later records reveal them. */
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

  /** Accounts for an unreadable region that held at most `records` records. */
  skipUnreadable(records: number): void {
    if (records === 0) return;
    for (const salvaged of this.#topics.values()) {
      salvaged.unread += records;
      salvaged.moved.clear();
    }
  }

  /** Drops the entries that may have been replaced. Call it last. */
  finish(): void {
    for (const salvaged of this.#topics.values()) {
      const { topic, moved } = salvaged;
      let from = salvaged.unread < replacingRecords ? salvaged.uncertainTo : topic.next;
      while (moved.has(from - 1)) from--;
      if (from <= topic.first) continue;
      salvaged.lostTo = from;
      topic.truncateFront(from);
    }
  }

  /** Applies records from `segment`. */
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

  /** Applies the record at `at`, and returns how many further records were applied with it. */
  #change(records: FrameRecords, at: number, segment: number): number {
    const salvaged = this.#getTopic(records.topics[at] ?? 0);
    const { topic } = salvaged;
    const index = records.indexes[at] ?? 0;
    switch (records.types[at]) {
      case RecordType.append:
        this.#setNextIndex(salvaged, index);
        return Math.max(0, topic.appendAll(records, at, segment) - 1);
      case RecordType.move:
        if (index < topic.first || index >= topic.next) return 0;
        topic.move(index, segment, records.offsets[at] ?? 0, records.lengths[at] ?? 0);
        salvaged.moved.add(index);
        return 0;
      case RecordType.truncateBack:
        this.#setNextIndex(salvaged, index);
        return 0;
      case RecordType.truncateFront:
        truncateFront(salvaged, index);
        return 0;
      default:
        return 0;
    }
  }

  /** Makes `index` the topic's next index. */
  #setNextIndex(salvaged: SalvagedTopic, index: number): void {
    const { topic } = salvaged;
    salvaged.uncertainTo =
      salvaged.unread < replacingRecords ? Math.min(salvaged.uncertainTo, index) : index;
    salvaged.unread = 0;
    if (index > topic.next) {
      salvaged.lostTo = index;
      topic.truncateFront(index);
    }
    const backTruncatedTo = Math.max(index, topic.first);
    if (backTruncatedTo === topic.next) return;
    topic.truncateBack(backTruncatedTo);
    salvaged.backTruncatedTo = Math.min(salvaged.backTruncatedTo, backTruncatedTo);
  }

  /** Applies a new topic, or one listed in a later checkpoint. */
  #declare(declaration: TopicDeclaration | undefined): void {
    if (declaration === undefined) return;
    const salvaged = this.#getTopic(declaration.id);
    truncateFront(salvaged, declaration.first);
    this.#setNextIndex(salvaged, declaration.next);
  }

  #setCursor(type: number, cursor: CursorRecord | undefined): void {
    if (cursor === undefined) return;
    const { topic } = this.#getTopic(cursor.topic);
    if (type === RecordType.dropCursor) topic.cursors.delete(cursor.name);
    else topic.cursors.set(cursor.name, topic.clamp(cursor.position));
  }

  #getTopic(id: number): SalvagedTopic {
    for (;;) {
      const known = this.#topics.get(id);
      if (known !== undefined) return known;
      // IDs are contiguous, so first create any topics whose declarations were corrupt.
      const next = this.#topics.size + 1;
      let name = this.#names.get(next) ?? `(topic ${next})`;
      while (this.#state.topic(name) !== undefined) name += "'";
      this.#state.declare({ id: next, name, first: 1, next: 1 });
      const topic = this.#state.topic(name);
      if (topic !== undefined) this.#add(topic, null);
    }
  }

  #add(topic: TopicIndex, before: SalvagedTopic["before"]): void {
    const { first, next } = topic;
    const uncertainty = { unread: 0, uncertainTo: 0, moved: new Set<number>() };
    this.#topics.set(topic.id, {
      topic,
      before,
      backTruncatedTo: next,
      truncatedTo: first,
      lostTo: first,
      ...uncertainty,
    });
  }
}

function truncateFront(salvaged: SalvagedTopic, index: number): void {
  salvaged.truncatedTo = Math.max(salvaged.truncatedTo, index);
  if (index > salvaged.topic.first) salvaged.topic.truncateFront(index);
}
