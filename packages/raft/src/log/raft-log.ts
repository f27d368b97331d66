import { failInvariant } from "../assert.ts";
import {
  type Entry,
  entryMemoryBytes,
  entryWireBytes,
  type Index,
  type SnapshotMetadata,
  type Term,
  type TermRun,
} from "../types.ts";
import { EntryCache } from "./entry-cache.ts";

/** These stay cached, so that a new leader can serve a follower that is slightly behind. */
const spareEntries = 1_024;

const nothing: readonly Entry[] = [];

/** The state of the log at startup. */
export interface LogStart {
  /** The index before the first entry: 0, or the last compacted one. */
  readonly compactedIndex: Index;
  readonly lastIndex: Index;
  /** Terms of `[compactedIndex, lastIndex]`, oldest first. */
  readonly terms: readonly TermRun[];
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
}

/**
 * One node's log: which entries exist and how far they are written, durable, committed and applied.
 *
 * ```
 * compacted ≤ applied ≤ applying ≤ min(committed, durable);   durable ≤ submitted ≤ last
 * ```
 *
 * While a snapshot is being restored, `applied`, `applying` and `durable` still describe the
 * replaced log and are below `compacted`.
 *
 * It holds the terms of all entries and the data of the newest. The driver reads older entries from
 * storage on request.
 */
export class RaftLog {
  #terms: TermRuns;
  readonly #cache: EntryCache;
  readonly #maxCacheBytes: number;
  /** The index before the first entry. Its term is still known. */
  compactedIndex: Index;
  /** Index of the last entry, on disk or not. */
  lastIndex: Index;
  /** Entries up to here were included in a write to storage. */
  submittedIndex: Index;
  /** The current entries up to here are on stable storage. */
  durableIndex: Index;
  committedIndex: Index;
  /** Entries up to here were passed to the state machine. */
  applyingIndex: Index;
  appliedIndex: Index;
  /**
   * The index of a snapshot that replaced the log but is not restored yet, or 0. Nothing is applied
   * meanwhile.
   */
  restoringIndex: Index = 0;

  constructor(start: LogStart, maxCacheBytes: number) {
    if (start.appliedIndex > start.commitIndex)
      failInvariant(`applied ${start.appliedIndex} is beyond committed ${start.commitIndex}`);
    if (start.commitIndex > start.lastIndex)
      failInvariant(`committed ${start.commitIndex} is beyond the last entry ${start.lastIndex}`);
    this.#terms = new TermRuns(start.terms);
    this.#cache = new EntryCache(start.lastIndex + 1);
    this.#maxCacheBytes = maxCacheBytes;
    this.compactedIndex = start.compactedIndex;
    this.lastIndex = start.lastIndex;
    this.submittedIndex = start.lastIndex;
    this.durableIndex = start.lastIndex;
    this.committedIndex = start.commitIndex;
    this.applyingIndex = start.appliedIndex;
    this.appliedIndex = start.appliedIndex;
  }

  get lastTerm(): Term {
    return this.#terms.termAt(this.lastIndex);
  }

  /** The term at `index`, or -1 where this log has none: beyond its end, or compacted away. */
  termAt(index: Index): Term {
    if (index < this.compactedIndex || index > this.lastIndex) return -1;
    return this.#terms.termAt(index);
  }

  matches(index: Index, term: Term): boolean {
    return this.termAt(index) === term;
  }

  /**
   * Whether a log with this last entry is at least as up to date as this one. Source: Raft §5.4.1.
   */
  isUpToDate(lastIndex: Index, lastTerm: Term): boolean {
    return lastTerm > this.lastTerm || (lastTerm === this.lastTerm && lastIndex >= this.lastIndex);
  }

  /**
   * The largest index at or below `index` whose term is at most `term`. The logs cannot match after
   * it.
   */
  findConflict(index: Index, term: Term): Index {
    return this.#terms.lastIndexNotAbove(term, Math.min(index, this.lastIndex));
  }

  /** Appends one or more contiguous entries. The log takes ownership of the array. */
  append(entries: readonly Entry[]): void {
    const first = entries[0] as Entry;
    const last = entries[entries.length - 1] as Entry;
    if (first.index !== this.lastIndex + 1)
      failInvariant(`entry ${first.index} appended after ${this.lastIndex}`);
    if (last.index !== this.lastIndex + entries.length)
      failInvariant(`entries ${first.index} to ${last.index} have gaps`);
    // Terms never decrease, so equal first and last terms mean a single term.
    if (first.term === last.term) this.#terms.extend(first.index, first.term);
    else for (const { index, term } of entries) this.#terms.extend(index, term);
    this.#cache.push(entries);
    this.lastIndex = last.index;
  }

  /**
   * Removes `index` and everything after it, in memory; storage follows with the next write that
   * begins there.
   */
  truncate(index: Index): void {
    if (index <= this.committedIndex)
      failInvariant(`cannot truncate at ${index}: the commit index is ${this.committedIndex}`);
    this.#terms.truncate(index);
    this.#cache.truncate(index);
    this.lastIndex = index - 1;
    this.submittedIndex = Math.min(this.submittedIndex, index - 1);
    this.durableIndex = Math.min(this.durableIndex, index - 1);
  }

  /**
   * Advances the commit index.
   * @returns whether it changed.
   */
  commitTo(index: Index): boolean {
    if (index <= this.committedIndex) return false;
    if (index > this.lastIndex)
      failInvariant(`commit of ${index} beyond the last entry ${this.lastIndex}`);
    this.committedIndex = index;
    return true;
  }

  /** Returns the entries not yet included in a write, and marks them as submitted. */
  takeUnwritten(): readonly Entry[] {
    if (this.submittedIndex === this.lastIndex) return nothing;
    const entries = this.#cache.slice(
      this.submittedIndex + 1,
      this.lastIndex,
      Number.POSITIVE_INFINITY,
    );
    this.submittedIndex = this.lastIndex;
    return entries;
  }

  markDurable(index: Index): void {
    if (index > this.durableIndex) this.durableIndex = index;
  }

  /** Discards the entries up to `index` but keeps the term of `index`. */
  compact(index: Index): void {
    if (index > Math.min(this.appliedIndex, this.durableIndex))
      failInvariant(`entry ${index} compacted before it was applied and durable`);
    if (index <= this.compactedIndex) return;
    this.#terms.compact(index);
    this.#cache.dropThrough(index);
    this.compactedIndex = index;
  }

  /** Replaces the whole log with a snapshot. */
  restore({ index, term }: SnapshotMetadata): void {
    if (index <= this.committedIndex)
      failInvariant(`snapshot ${index} is not beyond the commit index ${this.committedIndex}`);
    this.#terms = new TermRuns([{ firstIndex: index, term }]);
    this.#cache.reset(index + 1);
    this.durableIndex = Math.min(this.durableIndex, this.committedIndex);
    this.compactedIndex = index;
    this.lastIndex = index;
    this.submittedIndex = index;
    this.committedIndex = index;
    this.restoringIndex = index;
  }

  /** Records that the state machine has restored the snapshot. */
  markRestored(index: Index): void {
    // A newer snapshot may have arrived meanwhile. It is reported separately.
    if (index !== this.restoringIndex) return;
    this.restoringIndex = 0;
    this.applyingIndex = index;
    this.appliedIndex = index;
  }

  /**
   * The highest index that may be applied: committed and locally durable, so that after a restart
   * the state is never ahead of the log.
   */
  get applicableIndex(): Index {
    return Math.min(this.committedIndex, this.durableIndex);
  }

  markApplied(index: Index): void {
    // A snapshot has replaced these entries.
    if (this.restoringIndex !== 0) return;
    if (index > this.applyingIndex)
      failInvariant(`applied index ${index} is beyond the applying index ${this.applyingIndex}`);
    // The rest of a partly applied range is output again.
    this.applyingIndex = index;
    if (index < this.appliedIndex) failInvariant(`applied ${index} after ${this.appliedIndex}`);
    this.appliedIndex = index;
    this.shrinkCache(Math.min(this.appliedIndex, this.durableIndex));
  }

  /**
   * Evicts the oldest entries, at most up to `upTo`, until the cache fits its limit. Evicted
   * entries are read back from storage, so `upTo` must not exceed the durable index.
   */
  shrinkCache(upTo: Index): void {
    this.#cache.shrink(this.#maxCacheBytes, upTo);
  }

  /**
   * Evicts entries that no member needs any more, even though the cache has room. Entries that stay
   * for long reach V8's old generation, and then cost a full collection.
   * @param upTo - the last entry that this node has no reason to send again.
   */
  releaseCache(upTo: Index): void {
    this.#cache.shrink(0, Math.min(upTo, this.appliedIndex, this.durableIndex) - spareEntries);
  }

  get firstCachedIndex(): Index {
    return this.#cache.firstIndex;
  }

  /** Whether the data of `index` is in memory. */
  isCached(index: Index): boolean {
    return index >= this.#cache.firstIndex && index <= this.lastIndex;
  }

  /** The memory used by the cached entries in `[from, to]`. */
  memoryBytes(from: Index, to: Index): number {
    const first = Math.max(from, this.#cache.firstIndex);
    return this.#cache.dataBytes(first, to) + Math.max(0, to - first + 1) * entryMemoryBytes;
  }

  /** The wire size of the entries in `[from, to]`, which must be cached. */
  wireBytes(from: Index, to: Index): number {
    return this.#cache.dataBytes(from, to) + (to - from + 1) * entryWireBytes;
  }

  /**
   * Whether the entries from `from` on fill a message of `bytes`. Assumed true if some are only on
   * disk.
   */
  wireBytesReach(from: Index, bytes: number): boolean {
    if (from > this.lastIndex) return false;
    return from < this.#cache.firstIndex || this.wireBytes(from, this.lastIndex) >= bytes;
  }

  /**
   * Returns the cached entries in `[from, to]` that fit in `maxBytes`, and at least one. Do not
   * modify the result.
   */
  cached(from: Index, to: Index, maxBytes: number): readonly Entry[] {
    return this.#cache.slice(from, to, maxBytes);
  }
}

/**
 * The term of every entry, run-length encoded. A log has few terms, so this stays small and
 * `termAt` never needs the disk.
 */
export class TermRuns {
  readonly #firsts: Index[] = [];
  readonly #terms: Term[] = [];

  /** @param runs - oldest first. The first run starts at the index before the log's first entry. */
  constructor(runs: readonly TermRun[]) {
    for (const run of runs) this.extend(run.firstIndex, run.term);
  }

  /** The term at `index`, which must be within the log. */
  termAt(index: Index): Term {
    const newest = this.#firsts.length - 1;
    // Nearly every lookup hits the newest run.
    const run = index >= (this.#firsts[newest] as Index) ? newest : this.#find(index);
    return this.#terms[run] as Term;
  }

  /** Records the term of the next entry. */
  extend(index: Index, term: Term): void {
    const last = this.#terms.length - 1;
    if (last >= 0) {
      const lastTerm = this.#terms[last] as Term;
      if (term === lastTerm) return;
      if (term <= lastTerm)
        failInvariant(`entry ${index} has term ${term} after an entry of term ${lastTerm}`);
    }
    this.#firsts.push(index);
    this.#terms.push(term);
  }

  /** Drops everything before `index`, which must be within the log. */
  compact(index: Index): void {
    const run = this.#find(index);
    this.#firsts.splice(0, run);
    this.#terms.splice(0, run);
    this.#firsts[0] = index;
  }

  /** Drops `index` and everything after it. */
  truncate(index: Index): void {
    while (this.#firsts.length > 0 && (this.#firsts[this.#firsts.length - 1] as Index) >= index) {
      this.#firsts.pop();
      this.#terms.pop();
    }
  }

  /**
   * The largest index at or below `index` whose term is at most `term`. If there is none, the index
   * before the first run.
   */
  lastIndexNotAbove(term: Term, index: Index): Index {
    let run = this.#find(index);
    let candidate = index;
    while (run >= 0 && (this.#terms[run] as Term) > term) {
      candidate = (this.#firsts[run] as Index) - 1;
      run--;
    }
    return candidate;
  }

  #find(index: Index): number {
    let low = 0;
    let high = this.#firsts.length - 1;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#firsts[middle] as Index) <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}
