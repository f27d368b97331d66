import type { Scheduler } from "@octopii/interfaces";
import type { CoreError } from "../types/errors.js";

/** The pauses in the calls of one node or client. They end when it does: its timers may be gone by then, and nobody is to wait for one. */
export class RetryTimers {
  readonly #scheduler: Scheduler;
  readonly #waiting = new Set<(error: unknown) => void>();
  #ended: CoreError | null = null;

  constructor(scheduler: Scheduler) {
    this.#scheduler = scheduler;
  }

  /** Rejects with the signal's reason, or with what {@link end} was given. */
  take(milliseconds: number, signal: AbortSignal | undefined): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== null) return reject(this.#ended);
      const leave = (): void => {
        timer.cancel();
        this.#waiting.delete(fail);
        signal?.removeEventListener("abort", onAbort);
      };
      const fail = (error: unknown): void => {
        leave();
        reject(error);
      };
      const onAbort = (): void => fail(signal?.reason);
      const timer = this.#scheduler.setTimer(milliseconds, () => {
        leave();
        resolve();
      });
      this.#waiting.add(fail);
      signal?.addEventListener("abort", onAbort, { once: true });
    });
  }

  /** Rejects whoever pauses, and whoever would. */
  end(error: CoreError): void {
    this.#ended = error;
    for (const fail of [...this.#waiting]) fail(error);
  }
}
