import type { Clock, Scheduler, Timer } from "@octopii/interfaces";

/**
 * One timer for deadlines that move with every packet. It is rescheduled only for an earlier
 * deadline, so it can fire early and the callback must check what is due.
 */
export class EarliestTimer {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #onTimer: () => void;
  #timer: Timer | null = null;
  #at = 0;

  constructor(clock: Clock, scheduler: Scheduler, onTimer: () => void) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#onTimer = onTimer;
  }

  /** Makes the timer fire no later than the clock time `at`. Infinity sets no timer. */
  setBy(at: number): void {
    if (this.#timer !== null) {
      if (this.#at <= at) return;
      this.#timer.cancel();
      this.#timer = null;
    }
    if (at === Number.POSITIVE_INFINITY) return;
    this.#at = at;
    this.#timer = this.#scheduler.setTimer(Math.max(0, at - this.#clock.now()), () => {
      this.#timer = null;
      this.#onTimer();
    });
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
