import type { Index } from "@octopii/raft";

/** A constant, because replicas with different limits would diverge. */
export const maxRecentPuts = 4_096;

export type RecentPut = readonly [tag: string, index: Index, result: string];

/**
 * The results of the last `put` entries, by tag. Part of the replicated state.
 *
 * A node resends an entry through a failover, and a duplicate would overwrite a later put or revive
 * a deleted file. Each entry names an index that preceded its first attempt. If this memory reaches
 * back to that index, an unknown tag proves that no earlier attempt was applied.
 */
export class RecentPuts {
  readonly #byTag = new Map<string, RecentPut>();
  /** The same items. Once it is full, the oldest is at {@link #oldest}. */
  readonly #ring: RecentPut[] = [];
  #oldest = 0;

  /**
   * Returns the result of an earlier attempt. A seeded `random` repeats its tags after a restart,
   * so an entry up to `after` belongs to another put.
   */
  getResult(tag: string, after: Index): string | undefined {
    const [, index = 0, result] = this.#byTag.get(tag) ?? [];
    return index > after ? result : undefined;
  }

  /** Whether every entry that was applied after `index` is remembered. */
  reaches(index: Index): boolean {
    return this.#ring.length < maxRecentPuts || (this.#ring[this.#oldest] as RecentPut)[1] <= index;
  }

  add(put: RecentPut): void {
    this.#byTag.set(put[0], put);
    if (this.#ring.length < maxRecentPuts) {
      this.#ring.push(put);
      return;
    }
    const oldest = this.#ring[this.#oldest] as RecentPut;
    if (this.#byTag.get(oldest[0]) === oldest) this.#byTag.delete(oldest[0]);
    this.#ring[this.#oldest] = put;
    this.#oldest = (this.#oldest + 1) % maxRecentPuts;
  }

  /** Returns the oldest first. */
  list(): RecentPut[] {
    return [...this.#ring.slice(this.#oldest), ...this.#ring.slice(0, this.#oldest)];
  }
}
