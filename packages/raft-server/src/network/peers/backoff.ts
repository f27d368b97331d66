import { getBackoffMs } from "@octopii/common";
import type { Random, Scheduler, Timer } from "@octopii/interfaces";

/** The bounds of the exponential backoff. */
export interface BackoffOptions {
  readonly minMs: number;
  readonly maxMs: number;
}

/** Exponential backoff with jitter between dials to one peer. */
export class Backoff {
  readonly #options: BackoffOptions;
  readonly #scheduler: Scheduler;
  readonly #random: Random;
  #retries = 0;
  #timer: Timer | null = null;

  constructor(options: BackoffOptions, scheduler: Scheduler, random: Random) {
    this.#options = options;
    this.#scheduler = scheduler;
    this.#random = random;
  }

  get isPaused(): boolean {
    return this.#timer !== null;
  }

  /**
   * Records the loss of a connection that lasted `aliveMs`. The first redial is immediate, unless
   * the connection was so short-lived that it counts as a failed dial.
   */
  lost(aliveMs: number): void {
    if (aliveMs > this.#options.maxMs) this.#retries = 0;
    else if (aliveMs < this.#options.minMs) this.pause();
  }

  pause(): void {
    const limitMs = getBackoffMs(this.#retries++, this.#options.minMs, this.#options.maxMs);
    // Wait 50% to 100% of the delay, so that peers that disconnected together do not redial
    // together.
    const delayMs = limitMs / 2 + (this.#random.uint32() % (limitMs / 2 + 1));
    this.#timer?.cancel();
    this.#timer = this.#scheduler.setTimer(delayMs, () => {
      this.#timer = null;
    });
  }

  /** Cancels the current wait, if any. */
  end(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  /** Cancels the current wait and resets the delay to its minimum. */
  reset(): void {
    this.end();
    this.#retries = 0;
  }
}
