import type { LogStorage } from "../interfaces.js";
import { type Entry, entryMemoryBytes, type GroupId, type HardState } from "../types.js";

/**
 * Enough to keep a disk busy. If storage syncs each append, at most this many fsyncs precede a new
 * entry.
 */
const maxInFlight = 4;
/** A merged append of this size is submitted immediately. */
const maxMergedBytes = 1024 * 1024;

/** Waiting appends, merged into one. */
class Merged {
  hardState: HardState | null = null;
  readonly entries: Entry[] = [];
  bytes = 0;
  settle: (stored: Promise<void> | undefined) => void = () => undefined;
  readonly stored: Promise<void> = new Promise((resolve) => {
    this.settle = resolve;
  });

  add(hardState: HardState | null, entries: readonly Entry[]): void {
    this.hardState = hardState ?? this.hardState;
    const replacedFrom = entries[0]?.index ?? Number.POSITIVE_INFINITY;
    while ((this.entries.at(-1)?.index ?? 0) >= replacedFrom) this.entries.pop();
    for (const entry of entries) {
      this.entries.push(entry);
      this.bytes += entry.data.length + entryMemoryBytes;
    }
  }
}

/**
 * Group commit for any storage. While several appends are in flight, further ones are merged, so
 * that not every turn costs an fsync.
 */
export class MergedAppends {
  readonly #storage: LogStorage;
  readonly #group: GroupId;
  #inFlight = 0;
  #waiting: Merged | null = null;
  /**
   * The rejected promise of a merged append that threw, or null. Its callers see the rejection
   * later, and nothing may be written meanwhile.
   */
  failed: Promise<void> | null = null;

  constructor(storage: LogStorage, group: GroupId) {
    this.#storage = storage;
    this.#group = group;
  }

  /** See {@link LogStorage.append}. */
  append(hardState: HardState | null, entries: readonly Entry[]): Promise<void> | undefined {
    if (this.failed !== null) return this.failed;
    if (this.#waiting === null && this.#inFlight < maxInFlight)
      return this.#store(hardState, entries);
    this.#waiting ??= new Merged();
    const merged = this.#waiting;
    merged.add(hardState, entries);
    if (merged.bytes >= maxMergedBytes) this.release();
    return merged.stored;
  }

  /** Submits the waiting append regardless of how many are in flight. */
  release(): void {
    const merged = this.#waiting;
    if (merged === null) return;
    this.#waiting = null;
    try {
      merged.settle(this.#store(merged.hardState, merged.entries));
    } catch (error) {
      merged.settle(Promise.reject(error));
      this.failed = merged.stored;
    }
  }

  /** Rejects the waiting append with `error` without writing it. */
  readonly abandon = (error: unknown): void => {
    this.#waiting?.settle(Promise.reject(error));
    this.#waiting = null;
  };

  #store(hardState: HardState | null, entries: readonly Entry[]): Promise<void> | undefined {
    const stored = this.#storage.append(this.#group, hardState, entries);
    if (stored === undefined) return undefined;
    this.#inFlight++;
    stored.then(this.#onStored, this.abandon);
    return stored;
  }

  readonly #onStored = (): void => {
    if (--this.#inFlight < maxInFlight) this.release();
  };
}
