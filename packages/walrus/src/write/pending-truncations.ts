import type { LogState } from "../state/log-state.js";

/** Detects back truncations that invalidate the result of a concurrent read. */
export interface TruncationWatch {
  /**
   * The lowest index of any back truncation that was pending when the watch began or admitted
   * since. Infinity if there is none.
   */
  readonly lowest: number;
  /** Call this once the read has been handled. */
  end(): void;
}

/** The admitted back truncations of a topic. */
interface AdmittedTruncations {
  /** The number admitted. The topic's own counter has the number written. */
  count: number;
  /** The indexes of the most recent ones, including all that are not yet written. */
  readonly indexes: number[];
}

/**
 * Tracks back truncations that are admitted but not yet written. Entries below them can still be
 * read, moved and dropped. Waiting until none is pending could block indefinitely if a writer keeps
 * replacing the last entry.
 */
export class PendingTruncations {
  readonly #state: LogState;
  readonly #admitted = new Map<string, AdmittedTruncations>();
  readonly #watches = new Set<{ readonly topic: string; lowest: number }>();

  constructor(state: LogState) {
    this.#state = state;
  }

  /** Records an admitted truncation that drops the entries from `index` on. */
  add(topic: string, index: number): void {
    const admitted = this.#unwritten(topic) ?? { count: this.#written(topic), indexes: [] };
    this.#admitted.set(topic, admitted);
    admitted.count++;
    admitted.indexes.push(index);
    for (const watch of this.#watches) {
      if (watch.topic === topic) watch.lowest = Math.min(watch.lowest, index);
    }
  }

  /** Returns the lowest index that is about to be truncated, or Infinity. */
  lowest(topic: string): number {
    const indexes = this.#unwritten(topic)?.indexes ?? [];
    return indexes.reduce((lowest, index) => Math.min(lowest, index), Number.POSITIVE_INFINITY);
  }

  /** Starts a watch. Call it just before the read. */
  watch(topic: string): TruncationWatch {
    const watch = {
      topic,
      lowest: this.lowest(topic),
      end: (): void => void this.#watches.delete(watch),
    };
    this.#watches.add(watch);
    return watch;
  }

  #unwritten(topic: string): AdmittedTruncations | undefined {
    const admitted = this.#admitted.get(topic);
    admitted?.indexes.splice(0, admitted.indexes.length - (admitted.count - this.#written(topic)));
    return admitted;
  }

  #written(topic: string): number {
    return this.#state.topic(topic)?.backTruncations ?? 0;
  }
}
