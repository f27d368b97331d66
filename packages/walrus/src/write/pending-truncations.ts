import type { LogState } from "../state/log-state.js";

/** Tells which of the entries that a read gave are still those that have their indexes. */
export interface CutWatch {
  /** The lowest index at which a call has cut the topic's end, of those that were not written when the watch began; infinite if none has. */
  readonly lowest: number;
  /** To be called when the read is dealt with. */
  end(): void;
}

/** The cuts of a topic that were taken. */
interface TakenCuts {
  /** Counts on from where the state did, which counts those that are written. */
  count: number;
  /** Where the last ones cut: at least all that are not written yet. */
  readonly indexes: number[];
}

/**
 * Where calls cut the ends of topics. What lies below a cut is not touched by it, and can be read, moved and dropped meanwhile: whoever waited
 * until no cut is under way would wait for ever beside a writer that keeps replacing the last entry.
 */
export class PendingTruncations {
  readonly #state: LogState;
  readonly #taken = new Map<string, TakenCuts>();
  readonly #watches = new Set<{ readonly topic: string; lowest: number }>();

  constructor(state: LogState) {
    this.#state = state;
  }

  /** A call was taken that drops the entries from `index` on. */
  add(topic: string, index: number): void {
    const taken = this.#unwritten(topic) ?? { count: this.#written(topic), indexes: [] };
    this.#taken.set(topic, taken);
    taken.count++;
    taken.indexes.push(index);
    for (const watch of this.#watches) {
      if (watch.topic === topic) watch.lowest = Math.min(watch.lowest, index);
    }
  }

  /** From which index on the entries that the log shows are about to be cut; infinite if none are. */
  lowest(topic: string): number {
    const indexes = this.#unwritten(topic)?.indexes ?? [];
    return indexes.reduce((lowest, index) => Math.min(lowest, index), Number.POSITIVE_INFINITY);
  }

  /** To be called just before a read begins. */
  watch(topic: string): CutWatch {
    const watch = {
      topic,
      lowest: this.lowest(topic),
      end: (): void => void this.#watches.delete(watch),
    };
    this.#watches.add(watch);
    return watch;
  }

  #unwritten(topic: string): TakenCuts | undefined {
    const taken = this.#taken.get(topic);
    taken?.indexes.splice(0, taken.indexes.length - (taken.count - this.#written(topic)));
    return taken;
  }

  #written(topic: string): number {
    return this.#state.topic(topic)?.cuts ?? 0;
  }
}
