import { onAbort } from "@octopii/common";
import type { RetryTimers } from "../protocol/retry-timers.js";

/** A cheap query takes about 50 µs, so a batch leaves most of each millisecond to other work. */
const maxBatchReads = 8;
const pauseMs = 1;

/**
 * Every change wakes all of a node's live queries. If they ran their queries in one turn, the next
 * command would wait for all of them. This queue releases them in small batches, oldest first. It
 * has one timer, so batches that are overdue after a stall do not run together.
 */
export class LiveQueue {
  readonly #timers: RetryTimers;
  readonly #waiting = new Set<() => void>();
  #isDraining = false;

  constructor(timers: RetryTimers) {
    this.#timers = timers;
  }

  /** Resolves when the live query may run its query, `signal` aborts, or the node closes. */
  wait(signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve) => {
      const release = (): void => {
        this.#waiting.delete(release);
        stopListening();
        resolve();
      };
      const stopListening = onAbort(signal, release);
      this.#waiting.add(release);
      if (!this.#isDraining) void this.#drain();
    });
  }

  async #drain(): Promise<void> {
    this.#isDraining = true;
    for (let delayMs = 0; this.#waiting.size > 0; delayMs = pauseMs) {
      // A sleep rejects only once the node has closed. The released live queries then end.
      await this.#timers.sleep(delayMs, undefined).catch(() => undefined);
      const waiting = this.#waiting.values();
      for (let count = 0; count < maxBatchReads; count++) waiting.next().value?.();
    }
    this.#isDraining = false;
  }
}
