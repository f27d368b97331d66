import type { Clock, Scheduler, Timer } from "@octopii/interfaces";

/**
 * Calls back after `timeoutMs` without progress. Recording progress does not reset the timer, so it
 * is cheap.
 */
export class ProgressWatchdog {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #timeoutMs: number;
  readonly #expired: () => void;
  #lastProgressAt: number;
  #timer: Timer | null;

  constructor(
    dependencies: { readonly clock: Clock; readonly scheduler: Scheduler },
    timeoutMs: number,
    expired: () => void,
  ) {
    this.#clock = dependencies.clock;
    this.#scheduler = dependencies.scheduler;
    this.#timeoutMs = timeoutMs;
    this.#expired = expired;
    this.#lastProgressAt = dependencies.clock.now();
    this.#timer = this.#arm(timeoutMs);
  }

  /** The time since the last progress. */
  get idleMs(): number {
    return this.#clock.now() - this.#lastProgressAt;
  }

  recordProgress(): void {
    this.#lastProgressAt = this.#clock.now();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(delayMs: number): Timer {
    return this.#scheduler.setTimer(delayMs, () => {
      const left = this.#lastProgressAt + this.#timeoutMs - this.#clock.now();
      // Progress was recorded since the timer was set, or the timer fired early.
      if (left > 0) this.#timer = this.#arm(left);
      else this.#expired();
    });
  }
}
