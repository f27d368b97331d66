import type { Scheduler } from "@octopii/interfaces";

/** Counts the calls that `close()` must wait for, although they may not have a connection yet. */
export class PendingCalls {
  #count = 0;
  #onEmpty: (() => void) | null = null;

  get isEmpty(): boolean {
    return this.#count === 0;
  }

  add(): void {
    this.#count += 1;
  }

  remove(): void {
    this.#count -= 1;
    if (this.isEmpty) this.#onEmpty?.();
  }

  /** Resolves when no call is left, or after `timeoutMs`. Call it at most once. */
  async wait(scheduler: Scheduler, timeoutMs: number): Promise<void> {
    if (this.isEmpty) return;
    await new Promise<void>((resolve) => {
      const timer = scheduler.setTimer(timeoutMs, resolve);
      this.#onEmpty = () => {
        timer.cancel();
        resolve();
      };
    });
  }
}
