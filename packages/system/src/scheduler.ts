import type { Scheduler, Timer } from "@octopii/interfaces";

/** Node.js stores a delay in 32 bits, and fires a timer with a longer delay immediately. */
const maxDelayMs = 2 ** 31 - 1;

class SystemTimer implements Timer {
  #handle: NodeJS.Timeout | null;

  constructor(delayMs: number, callback: () => void) {
    this.#handle = setTimeout(
      () => {
        this.#handle = null;
        callback();
      },
      Math.min(delayMs, maxDelayMs),
    );
  }

  cancel(): void {
    if (this.#handle === null) return;
    clearTimeout(this.#handle);
    this.#handle = null;
  }
}

/**
 * The `Scheduler` implementation on Node's event loop. Delays are capped at 24.8 days. A pending
 * timer keeps the process alive, so its owner must cancel it on close.
 */
export const systemScheduler: Scheduler = {
  setTimer: (delayMs, callback) => new SystemTimer(delayMs, callback),
  nextTurn: (callback) => {
    setImmediate(callback);
  },
};
