import { isCursorType, RecordType } from "../../format/format.ts";
import type { CursorRecord, TopicDeclaration } from "../../format/record-codec.ts";
import { getPlaces, type UnacceptedLoss } from "../../recovery/unaccepted-loss.ts";
import { LogState } from "../../state/log-state.ts";
import type { TopicIndex } from "../../state/topic-index.ts";
import type { IndexRange } from "../../types.ts";
import type { FrameRecords } from "../../write/frame-records.ts";
import { summarizeCursors, type TopicSummary } from "../replay.ts";
import type { LostEntries, MovedEntries } from "./types.ts";

interface SalvagedTopic {
  readonly topic: TopicIndex;
  name: string;
  /** How many unreadable records may have changed the topic since its end was last known. */
  unread: number;
  /** False from an unreadable region until a record shows the topic's next index. */
  isEndKnown: boolean;
  /**
   * Ascending indexes. Unreadable records may have replaced the entries below each.
   */
  splits: number[];
  /** The entries that were rewritten after the last unreadable region, which confirms them. */
  readonly rewritten: Set<number>;
}

/** The topics of the new log. */
interface Layout {
  /** By name. `source` is the topic of {@link Salvage.state} that has the entries. */
  readonly topics: Map<string, TopicSummary & { readonly source: string }>;
  readonly lost: LostEntries[];
  readonly moved: MovedEntries[];
  readonly loss: UnacceptedLoss;
}

/**
 * Replacing an entry takes two records, a truncation and an append. If only one is unreadable, the
 * other still removes the old entry. Only this many unreadable records can hide a replacement.
 */
export const replacingRecords = 2;

/** Leaves room for a suffix in a name of 255 bytes, at four bytes per character. */
const maxStemCharacters = 56;

/**
 * Applies the readable records of a log, including all truncations, to topics that allow gaps.
 *
 * An unreadable region can do more harm than leave a gap. It may have held a back truncation and
 * new appends, so intact entries before it may have been replaced, although the indexes after it
 * continue without a gap. Serving them would return outdated data. Unless the segment's index shows
 * what the region held, each topic therefore gets a split: an index below which the entries are
 * suspect. A later rewrite of an entry clears the suspicion, because the log copies only current
 * entries.
 */
export class Salvage {
  /** Its topics are named by their IDs, because the record with the real name may be unreadable. */
  readonly state: LogState = new LogState();
  /** Whether a record implied a back truncation or a deletion that was not read. */
  hasInferredTruncation = false;
  readonly #topics = new Map<number, SalvagedTopic>();
  /** The topics whose names are known. */
  readonly #byName = new Map<string, SalvagedTopic>();
  #unread = 0;
  /**
   * How many unreadable records may belong to any topic. A gap in a topic's indexes shows that at
   * least one belonged to that topic, and so lowers the count. While any remain, they may have been
   * the last entries of a topic, or a whole topic, whose loss leaves no gap.
   */
  #unexplained = 0;

  /** Notes that any topic may have lost entries among up to `records` unreadable records. */
  suspectAll(records: number): void {
    this.#unexplained += records;
    for (const salvaged of this.#topics.values()) salvaged.isEndKnown = false;
  }

  /**
   * Notes that up to `records` unreadable records may also have replaced earlier entries. The
   * caller omits this if the segment's index shows which entries they held; see `markLost`.
   *
   * It causes splits only once a readable record follows. If none does, the repaired log ends
   * before the region, and the earlier entries were current at that point.
   */
  skipUnreadable(records: number): void {
    this.#unread += records;
  }

  /** Applies records from `segment`. */
  apply(records: FrameRecords, segment: number): void {
    if (this.#unread > 0 && records.count > 0) {
      for (const salvaged of this.#topics.values()) {
        salvaged.unread += this.#unread;
        salvaged.rewritten.clear();
      }
      this.#unread = 0;
    }
    let declared = 0;
    let cursors = 0;
    for (let at = 0; at < records.count; at++) {
      const type = records.types[at];
      if (type === RecordType.topic) this.#declare(records.declarations[declared++]);
      else if (isCursorType(type)) this.#setCursor(type ?? 0, records.cursors[cursors++]);
      else at += this.#change(records, at, segment);
    }
  }

  /** Deletes the topics that a whole checkpoint does not list. */
  keepOnly(listed: readonly TopicDeclaration[]): void {
    const ids = new Set(listed.map(({ id }) => id));
    for (const [id, salvaged] of this.#topics) {
      if (!ids.has(id)) this.#inferDeletion(salvaged);
    }
  }

  /** Records that the current version of an entry is unreadable. */
  markLost(id: number, index: number): void {
    this.#getTopic(id).topic.forget(index);
  }

  /**
   * Gives each topic the entries after its last gap, and each earlier range a new topic.
   *
   * Both sides of a gap are kept: a queue needs the later one, and Raft the one that follows its
   * snapshot.
   *
   * The result also lists each topic's places: the indexes of its gaps, its splits and an uncertain
   * end. Reads from a place or before it fail until an operator repairs with `acceptLoss`.
   * @param earlier - the places of an earlier repair, if that loss has not been accepted.
   * @param separates - whether every split also starts a new range. A repair with `select` sets
   *   this, so that the callback can choose among the ranges.
   */
  finish(earlier: UnacceptedLoss | null, separates: boolean): Layout {
    const places = new Map<string, number[]>();
    const mayLackTopics = this.#unexplained > 0 || earlier?.mayLackTopics === true;
    const layout: Layout = {
      topics: new Map(),
      lost: [],
      moved: [],
      loss: { places, mayLackTopics },
    };
    const topics = [...this.#topics.values()].sort((a, b) => a.topic.id - b.topic.id);
    const names = new Set(topics.map(({ name }) => name));
    for (const salvaged of topics) {
      const { topic, name } = salvaged;
      const splits = [...getPlaces(earlier, name), ...getFinalSplits(salvaged)].sort(ascending);
      // A range that gets a new topic can be read without `acceptLoss`. It must not mix replaced
      // and current entries, so it is divided at each split. The last range, from `kept` on, can
      // stay whole, because its splits block reads.
      const kept = separates
        ? Number.POSITIVE_INFINITY
        : (findRanges(topic, []).at(-1)?.first ?? 0);
      const ranges = findRanges(
        topic,
        splits.filter((split) => split < kept),
      );
      // `getFinalSplits` returns a split of 0 if no entry is suspect.
      const suspect = splits.filter((split) => split > 0);
      if (!salvaged.isEndKnown && this.#unexplained > 0) suspect.push(topic.next);
      const cursors = summarizeCursors(topic.cursors);
      for (const [at, range] of ranges.entries()) {
        const expected = ranges[at - 1]?.next ?? topic.first;
        if (range.first > expected) {
          layout.lost.push({ topic: name, first: expected, next: range.first });
          suspect.push(range.first);
        }
        const movedTo = at === ranges.length - 1 ? name : reserveName(names, name, at + 1);
        layout.topics.set(movedTo, { name: movedTo, ...range, ...cursors, source: topic.name });
        places.set(movedTo, movedTo === name ? suspect.sort(ascending) : []);
        const mayBeReplaced = range.first < (splits.at(-1) ?? 0);
        if (movedTo !== name) layout.moved.push({ topic: name, ...range, movedTo, mayBeReplaced });
      }
    }
    return layout;
  }

  /** Applies the record at `at`, and returns how many further records were applied with it. */
  #change(records: FrameRecords, at: number, segment: number): number {
    const salvaged = this.#getTopic(records.topics[at] ?? 0);
    const { topic } = salvaged;
    const index = records.indexes[at] ?? 0;
    switch (records.types[at]) {
      case RecordType.append:
        this.hasInferredTruncation ||= index < topic.next;
        this.#setNextIndex(salvaged, index);
        return Math.max(0, topic.appendAll(records, at, segment) - 1);
      case RecordType.move:
        if (index < topic.first) return 0;
        topic.skipTo(index + 1);
        topic.move(index, segment, records.offsets[at] ?? 0, records.lengths[at] ?? 0);
        if (salvaged.unread > 0 || salvaged.splits.length > 0) salvaged.rewritten.add(index);
        return 0;
      case RecordType.truncateBack:
        this.#setNextIndex(salvaged, index);
        return 0;
      case RecordType.truncateFront:
        if (index > topic.first) topic.truncateFront(index);
        return 0;
      case RecordType.deleteTopic:
        this.#delete(salvaged);
        return 0;
      default:
        return 0;
    }
  }

  /** Applies a new topic, or one listed in a checkpoint. */
  #declare(declaration: TopicDeclaration | undefined): void {
    if (declaration === undefined) return;
    const { id, name, first, next } = declaration;
    this.#deletePredecessors(declaration);
    const salvaged = this.#getTopic(id);
    salvaged.name = name;
    this.#byName.set(name, salvaged);
    if (first > salvaged.topic.first) salvaged.topic.truncateFront(first);
    this.hasInferredTruncation ||= next < salvaged.topic.next;
    this.#setNextIndex(salvaged, next);
  }

  /**
   * Only a deletion frees a name or an ID. If its record is unreadable, the new topic would inherit
   * the entries and cursors of the old one, so the declaration deletes that one instead.
   */
  #deletePredecessors({ id, name, next }: TopicDeclaration): void {
    const sameName = this.#byName.get(name);
    if (sameName !== undefined && sameName.topic.id !== id) this.#inferDeletion(sameName);
    const sameId = this.#topics.get(id);
    if (sameId === undefined) return;
    const hasOtherName = sameId.name !== name && this.#byName.get(sameId.name) === sameId;
    // A topic's first index never decreases, so one that ends below it must be a new topic.
    if (hasOtherName || next < sameId.topic.first) this.#inferDeletion(sameId);
  }

  #inferDeletion(salvaged: SalvagedTopic): void {
    this.hasInferredTruncation = true;
    this.#delete(salvaged);
  }

  #delete({ topic, name }: SalvagedTopic): void {
    this.state.delete(topic);
    this.#topics.delete(topic.id);
    this.#byName.delete(name);
  }

  #setCursor(type: number, cursor: CursorRecord | undefined): void {
    if (cursor === undefined) return;
    const { topic } = this.#getTopic(cursor.topic);
    topic.cursors.apply(type, cursor, topic);
  }

  #getTopic(id: number): SalvagedTopic {
    const known = this.#topics.get(id);
    if (known !== undefined) return known;
    const name = `(topic ${id})`;
    this.state.declare({ id, name, first: 1, next: 1 });
    const salvaged: SalvagedTopic = {
      topic: this.state.topic(name) as TopicIndex,
      name,
      unread: 0,
      isEndKnown: true,
      splits: [],
      rewritten: new Set(),
    };
    this.#topics.set(id, salvaged);
    return salvaged;
  }

  /** Makes `index` the topic's next index. */
  #setNextIndex(salvaged: SalvagedTopic, index: number): void {
    const { topic } = salvaged;
    // This gap accounts for at least one unreadable record; see `#unexplained`.
    if (index > topic.next && !salvaged.isEndKnown) this.#unexplained--;
    if (index < topic.next) {
      topic.truncateBack(Math.max(index, topic.first));
      salvaged.splits = salvaged.splits.map((split) => Math.min(split, index));
    }
    topic.skipTo(index);
    if (salvaged.unread >= replacingRecords) salvaged.splits.push(index);
    salvaged.unread = 0;
    salvaged.isEndKnown = true;
  }
}

function ascending(a: number, b: number): number {
  return a - b;
}

/** Returns the splits at the end of the log, lowered past the entries that a rewrite confirmed. */
function getFinalSplits({ topic, unread, splits, rewritten }: SalvagedTopic): number[] {
  let last = unread < replacingRecords ? (splits.at(-1) ?? 0) : topic.next;
  while (rewritten.has(last - 1)) last--;
  return [...splits.filter((split) => split < last), last];
}

/** Returns the ranges of readable entries. The last one ends with the topic, and may be empty. */
function findRanges(topic: TopicIndex, splits: readonly number[]): IndexRange[] {
  const ranges: { first: number; next: number }[] = [];
  for (const run of [...topic.runs, { first: topic.next, next: topic.next }]) {
    const inside = new Set(splits.filter((split) => split > run.first && split < run.next));
    let { first } = run;
    for (const next of [...inside, run.next]) {
      const last = ranges.at(-1);
      if (last?.next === first && !splits.includes(first)) last.next = next;
      else ranges.push({ first, next });
      first = next;
    }
  }
  return ranges;
}

/** Adds an unused name for a range of `topic` to `names`, and returns it. */
function reserveName(names: Set<string>, topic: string, from: number): string {
  const stem = [...topic].slice(0, maxStemCharacters).join("");
  for (let number = from; ; number++) {
    const name = `${stem}.salvaged-${number}`;
    if (names.has(name)) continue;
    names.add(name);
    return name;
  }
}
