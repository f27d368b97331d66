import { onAbort } from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";
import type { CoreError } from "../types/errors.ts";

/**
 * The retry delays of one node or client. Closing it rejects them, because its timers may never
 * fire after that.
 */
export class RetryTimers {
  /** The number of calls to {@link wake} so far. */
  wakeCount = 0;
  readonly #scheduler: Scheduler;
  /** Each sleep's function to reject it, and to end it early. */
  readonly #waiting = new Map<(error: unknown) => void, () => void>();
  #ended: CoreError | null = null;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /**
   * Waits for the given time. Rejects with the signal's reason, or with the error passed to
   * {@link close}.
   */
  sleep(delayMs: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== null) return reject(this.#ended);
      const leave = (): void => {
        timer.cancel();
        this.#waiting.delete(fail);
        stopListening();
      };
      const fail = (error: unknown): void => {
        leave();
        reject(error);
      };
      const wake = (): void => {
        leave();
        resolve();
      };
      const timer = this.#scheduler.setTimer(delayMs, wake);
      this.#waiting.set(fail, wake);
      const stopListening = onAbort(signal, fail);
    });
  }

  get isClosed(): boolean {
    return this.#ended !== null;
  }

  /** The number of sleeps in progress. */
  get size(): number {
    return this.#waiting.size;
  }

  /** Ends the current sleeps. A node calls it each time it finds a leader. */
  wake(): void {
    this.wakeCount++;
    for (const wake of [...this.#waiting.values()]) wake();
  }

  /** Rejects all current and future sleeps with `error`. */
  close(error: CoreError): void {
    this.#ended = error;
    for (const fail of [...this.#waiting.keys()]) fail(error);
  }
}
