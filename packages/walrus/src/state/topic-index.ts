import { RecordType, recordHeaderBytes } from "../format/format.ts";
import type { TopicDeclaration } from "../format/record-codec.ts";
import type { FrameRecords } from "../write/frame-records.ts";
import { EntryTable, type Run, recordBytes } from "./entry-table.ts";
import type { SegmentTable } from "./segment-table.ts";
import { StoredCursors } from "./stored-cursors.ts";

/** An in-memory position in a topic, which truncations adjust. */
export interface LiveCursor {
  position: number;
}

/**
 * One link in the chain of a topic's back truncations. The topic holds only the last link, so a
 * reader can keep an earlier one without registering, and needs no cleanup if it is abandoned.
 */
export interface TruncationLink {
  /** Null until the next truncation, which removes the entries from `end` on. */
  next: { readonly end: number; readonly link: TruncationLink } | null;
}

/**
 * The entry locations and cursors of one topic. Entries are grouped into runs, in index order, each
 * within one segment.
 */
export class TopicIndex {
  readonly id: number;
  readonly name: string;
  readonly cursors: StoredCursors = new StoredCursors();
  lastTruncation: TruncationLink = { next: null };
  readonly #segments: SegmentTable;
  readonly #runs: Run[] = [];
  #first: number;
  #next: number;
  /** Front truncation dropped no entry at or above this index. It only skipped unused indexes. */
  #droppedTo: number;
  #backTruncations = 0;

  constructor({ id, name, first, next }: TopicDeclaration, segments: SegmentTable) {
    this.id = id;
    this.name = name;
    this.#segments = segments;
    this.#first = first;
    this.#next = next;
    this.#droppedTo = first;
  }

  /** The lowest remaining index. */
  get first(): number {
    return this.#first;
  }

  /** The index of the next append. */
  get next(): number {
    return this.#next;
  }

  /** The number of back truncations since the log was opened. */
  get backTruncations(): number {
    return this.#backTruncations;
  }

  /** Oldest first. */
  get runs(): readonly Readonly<Run>[] {
    return this.#runs;
  }

  /** The first live index that is in no segment, or null. */
  get missing(): number | null {
    let expected = this.#first;
    for (const run of this.#runs) {
      if (run.first !== expected) return expected;
      expected = run.next;
    }
    return expected === this.#next ? null : expected;
  }

  /** Raises the next index to at least `index`, which leaves a gap. Only for a repair. */
  skipTo(index: number): void {
    this.#next = Math.max(this.#next, index);
  }

  /** Removes the location of an entry, which leaves a gap. Only for a repair. */
  forget(index: number): void {
    this.#remove(index, index + 1);
  }

  /**
   * Applies the records from `at` for as long as they are this topic's next entries. Returns their
   * count.
   */
  appendAll(records: FrameRecords, at: number, segment: number): number {
    const { types, topics, indexes, offsets, lengths } = records;
    const { id } = this;
    // The highest valid index is `Number.MAX_SAFE_INTEGER`.
    const limit = Math.min(records.count, at + Number.MAX_SAFE_INTEGER - this.#next + 1);
    let end = at;
    while (
      end < limit &&
      types[end] === RecordType.append &&
      topics[end] === id &&
      indexes[end] === this.#next + end - at
    )
      end++;
    for (let record = at; record < end;) {
      const run = this.#getAppendRun(segment);
      let bytes = 0;
      const start = record;
      for (; record < end && !run.table.isFull; record++) {
        const length = lengths[record] ?? 0;
        run.table.push(offsets[record] ?? 0, length);
        bytes += recordHeaderBytes + length;
      }
      run.next += record - start;
      run.bytes += bytes;
      this.#next = run.next;
      this.#segments.countBytes(segment, bytes);
    }
    return end - at;
  }

  /**
   * Returns the run for the next entry: the last run if it is in this segment and has room,
   * otherwise a new one.
   */
  #getAppendRun(segment: number): Run {
    const last = this.#runs[this.#runs.length - 1];
    if (
      last !== undefined &&
      last.table.segment === segment &&
      last.next === this.#next &&
      last.table.recordAt === 0
    ) {
      // Reuse the slots of entries truncated from the end of the run.
      last.table.count = last.next - last.table.first;
      if (!last.table.isFull) return last;
    }
    return this.#insert(this.#runs.length, new EntryTable(segment, this.#next));
  }

  #push(run: Run, offset: number, length: number): void {
    const bytes = recordHeaderBytes + length;
    run.table.push(offset, length);
    run.next++;
    run.bytes += bytes;
    this.#segments.countBytes(run.table.segment, bytes);
  }

  #insert(at: number, table: EntryTable): Run {
    const run: Run = { table, first: table.first, next: table.first, bytes: 0, isEstimated: false };
    this.#runs.splice(at, 0, run);
    this.#segments.countRuns(table.segment, 1);
    return run;
  }

  /** Updates the location of the existing entry `index`. */
  move(index: number, segment: number, offset: number, length: number): void {
    const at = this.#remove(index, index + 1);
    const before = this.#runs[at - 1];
    // Extend the preceding run if the entry directly follows both that run and its table. The table
    // must not be stored in a seal yet, which a `recordAt` of 0 shows.
    const grows =
      before?.table.segment === segment &&
      before.table.recordAt === 0 &&
      before.next === index &&
      before.table.next === index &&
      !before.table.isFull;
    this.#push(grows ? before : this.#insert(at, new EntryTable(segment, index)), offset, length);
  }

  /**
   * Indexes the part of a sealed run that is within the topic's bounds. Call it in segment order,
   * because later segments take precedence.
   */
  addSealedRun(table: EntryTable, bytes: number): void {
    const first = Math.max(table.first, this.#first);
    const next = Math.min(table.next, this.#next);
    const liveBytes = first >= next ? 0 : Math.round((bytes * (next - first)) / table.count);
    // Add the whole run and then subtract its truncated part, so that this part counts as dropped.
    this.#segments.countBytes(table.segment, bytes);
    this.#segments.countBytes(table.segment, liveBytes - bytes);
    if (first >= next) return;
    const run = this.#insert(this.#remove(first, next), table);
    run.first = first;
    run.next = next;
    run.bytes = liveBytes;
    if (next - first < table.count) this.#noteEstimate(run, bytes);
  }

  /** Drops the entries at `index` and above. Requires `first <= index <= next`. */
  truncateBack(index: number): void {
    this.#remove(index, this.#next);
    this.#next = index;
    this.#backTruncations++;
    this.recordTruncation(index);
    this.cursors.clamp(this);
  }

  /** Drops the entries below `index`, which may be beyond `next`. Requires `index >= first`. */
  truncateFront(index: number): void {
    if (this.#first < this.#next) this.#droppedTo = Math.min(index, this.#next);
    this.#remove(this.#first, Math.min(index, this.#next));
    this.#first = index;
    this.#next = Math.max(this.#next, index);
    this.cursors.clamp(this);
  }

  /** Clamps a position to the topic's bounds. */
  clamp(position: number): number {
    return Math.min(Math.max(position, this.#first), this.#next);
  }

  /**
   * Returns where a reader waiting for `index` should continue: at `first` if truncation skipped
   * `index` without dropping any entry from it on, otherwise at `index`.
   */
  getResumeIndex(index: number): number {
    return index < this.#droppedTo ? index : Math.max(index, this.#first);
  }

  /** Tells the holders of a {@link TruncationLink} that the entries from `end` on are gone. */
  recordTruncation(end: number): void {
    const link = { next: null };
    this.lastTruncation.next = { end, link };
    this.lastTruncation = link;
  }

  /**
   * Removes `[from, to)` from the runs. Returns the array position where a run of these entries
   * belongs.
   */
  #remove(from: number, to: number): number {
    let at = this.#runFrom(from);
    for (
      let run = this.#runs[at];
      run !== undefined && run.first < to && from < to;
      run = this.#runs[at]
    ) {
      // Whether the run keeps entries before and after the range. If both, it is split at `from`,
      // and the next iteration shortens the second part.
      const before = run.first < from;
      const after = run.next > to;
      if (before && after) this.#split(run, at, from);
      else if (before) this.#shrink(run, run.first, from);
      else if (after) this.#shrink(run, to, run.next);
      else {
        this.#shrink(run, run.first, run.first);
        this.#runs.splice(at, 1);
        this.#segments.countRuns(run.table.segment, -1);
        continue;
      }
      if (after && !before) break;
      at++;
    }
    return at;
  }

  /** Splits the run in array position `at` at index `middle`. */
  #split(run: Run, at: number, middle: number): void {
    // The first part gets the remaining bytes, so both parts of an estimated run remain estimates.
    const counted = run.isEstimated ? null : countPart(run, middle, run.next);
    if (counted === null) this.#noteEstimate(run, run.bytes);
    const bytes = counted ?? estimatePart(run, middle, run.next);
    this.#runs.splice(at + 1, 0, { ...run, first: middle, bytes });
    this.#segments.countRuns(run.table.segment, 1);
    run.next = middle;
    run.bytes -= bytes;
  }

  /** Shrinks a run to `[first, next)`. */
  #shrink(run: Run, first: number, next: number): void {
    const counted = countPart(run, first, next);
    const bytes = counted ?? estimatePart(run, first, next);
    run.isEstimated = false;
    if (counted === null) this.#noteEstimate(run, run.bytes);
    this.#segments.countBytes(run.table.segment, bytes - run.bytes);
    run.first = first;
    run.next = next;
    run.bytes = bytes;
  }

  /** @param bytes - the size of the run before it was shortened. */
  #noteEstimate(run: Run, bytes: number): void {
    run.isEstimated = true;
    this.#segments.uncertainBytes += bytes;
  }

  /** The runs whose bytes are estimated. */
  estimatedRuns(): Run[] {
    return this.#runs.filter(({ isEstimated }) => isEstimated);
  }

  /**
   * Replaces a run's estimated size by the exact one.
   * @param locations - the entry locations of its table.
   */
  count(run: Run, locations: Uint32Array): void {
    const bytes = recordBytes(run.table, locations, run.first, run.next);
    this.#segments.correctBytes(run.table.segment, bytes - run.bytes);
    run.bytes = bytes;
    run.isEstimated = false;
  }

  /** Returns the array position of the first run that ends after `index`. */
  #runFrom(index: number): number {
    let low = 0;
    let high = this.#runs.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#runs[middle]?.next ?? 0) > index) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** The runs from entry `index` on, or backwards from it if `step` is -1. */
  *runsFrom(index: number, step: 1 | -1): IterableIterator<Readonly<Run>> {
    const runs = this.#runs;
    for (let at = this.#runFrom(index); at >= 0 && at < runs.length; at += step)
      yield runs[at] as Run;
  }

  /** The first live run in one segment. */
  firstRunIn(segment: number): Readonly<Run> | undefined {
    return this.#runs.find((run) => run.table.segment === segment);
  }

  /** The live runs in one segment. */
  runsIn(segment: number): Readonly<Run>[] {
    return this.#runs.filter((run) => run.table.segment === segment);
  }

  /**
   * Replaces the tables of a newly sealed segment by `tables`, given in the order of
   * {@link runsIn}.
   */
  markSealed(segment: number, tables: readonly EntryTable[]): void {
    let number = 0;
    for (const [at, run] of this.#runs.entries()) {
      if (run.table.segment !== segment) continue;
      const table = tables[number++];
      if (table !== undefined) this.#runs[at] = { ...run, table };
    }
  }
}

/**
 * Returns the size of `[first, next)`, which is empty or one end of the run, by summing the shorter
 * side. Returns null if the locations are not in memory.
 */
function countPart(
  { table, first: start, next: end, bytes, isEstimated }: Run,
  first: number,
  next: number,
): number | null {
  if (first === next) return 0;
  const { locations } = table;
  if (locations === null) return null;
  if (isEstimated || next - first <= (end - start) / 2)
    return recordBytes(table, locations, first, next);
  return (
    bytes - recordBytes(table, locations, start, first) - recordBytes(table, locations, next, end)
  );
}

/** Estimates the size of `[first, next)` from the number of entries. */
function estimatePart(
  { first: start, next: end, bytes }: Run,
  first: number,
  next: number,
): number {
  return Math.round((bytes * (next - first)) / (end - start));
}
