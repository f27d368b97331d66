import type { LastEntry } from "./envelope.ts";
import type { Entry, Index, SnapshotMetadata, Term } from "./raft.ts";

/**
 * A log reconstructed from trace events, including etcd's "unstable" part, which storage has not
 * confirmed. Our core tracks a durable index instead, so this class exists only to reproduce etcd's
 * output.
 */
export class LogView {
  /** The entry before the first one. */
  #base: LastEntry;
  #entries: Entry[] = [];
  /** The first index that storage has not confirmed. */
  offset: Index;
  /** The first index that has not been submitted to storage. */
  offsetInProgress: Index;
  /** A snapshot that storage has not confirmed. */
  snapshot: SnapshotMetadata | null = null;

  constructor(base: LastEntry, entries: readonly Entry[]) {
    this.#base = base;
    this.#entries = [...entries];
    this.offset = this.lastIndex + 1;
    this.offsetInProgress = this.offset;
  }

  get firstIndex(): Index {
    return this.#base.index + 1;
  }

  get lastIndex(): Index {
    return this.#base.index + this.#entries.length;
  }

  get last(): LastEntry {
    return this.#entries[this.#entries.length - 1] ?? this.#base;
  }

  /** The number of entries that storage has not confirmed. */
  get unstableCount(): number {
    return this.lastIndex - this.offset + 1;
  }

  /** Entries in `[from, to]`. */
  slice(from: Index, to: Index): Entry[] {
    const { index } = this.#base;
    if (from <= index || to > this.lastIndex)
      throw new Error(`entries ${from} to ${to} are not all in ${index + 1} to ${this.lastIndex}`);
    return this.#entries.slice(from - index - 1, to - index);
  }

  append(entries: readonly Entry[]): void {
    for (const entry of entries) {
      if (entry.index !== this.lastIndex + 1)
        throw new Error(`the trace appends ${entry.index} after ${this.lastIndex}`);
      this.#entries.push(entry);
    }
  }

  /** Removes `index` and everything after it. */
  truncate(index: Index): void {
    this.#entries.length = index - this.#base.index - 1;
    if (this.isReplacedBy(index)) {
      this.offset = index;
      this.offsetInProgress = index;
    } else {
      this.offsetInProgress = Math.min(this.offsetInProgress, index);
    }
  }

  /** Returns whether truncating at `index` removes all unstable entries. */
  isReplacedBy(index: Index): boolean {
    return index <= this.offset;
  }

  /** Replaces the whole log with a snapshot. */
  restore(snapshot: SnapshotMetadata): void {
    this.#base = snapshot;
    this.#entries = [];
    this.snapshot = snapshot;
    this.offset = snapshot.index + 1;
    this.offsetInProgress = this.offset;
  }

  compact(index: Index): void {
    const dropped = this.#entries.splice(0, index - this.#base.index);
    this.#base = dropped[dropped.length - 1] ?? this.#base;
  }

  /** Marks all entries as submitted to storage. */
  markInProgress(): void {
    this.offsetInProgress = this.lastIndex + 1;
  }

  /**
   * Marks the entry and all earlier ones as stable. @returns etcd's reason for ignoring the
   * confirmation, or null.
   */
  confirm({ index, term }: LastEntry): string | null {
    if (this.snapshot?.index === index)
      return `entry at index ${index} matched unstable snapshot; ignoring`;
    if (index < this.offset || index > this.lastIndex)
      return `entry at index ${index} missing from unstable log; ignoring`;
    const known = this.#termAt(index);
    if (known !== term) {
      return `entry at (index,term)=(${index},${term}) mismatched with entry at (${index},${known}) in unstable log; ignoring`;
    }
    this.offset = index + 1;
    this.offsetInProgress = Math.max(this.offsetInProgress, this.offset);
    return null;
  }

  /** Marks the snapshot as stable. */
  confirmSnapshot(index: Index): void {
    if (this.snapshot?.index === index) this.snapshot = null;
  }

  #termAt(index: Index): Term {
    return this.#entries[index - this.#base.index - 1]?.term ?? 0;
  }
}
