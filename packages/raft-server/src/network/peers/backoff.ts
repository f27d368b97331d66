import { getBackoffMs } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import type { LinkDependencies } from "./link-types.ts";

/** Exponential backoff with jitter between dials to one peer. */
export class Backoff {
  readonly #dependencies: LinkDependencies;
  #retries = 0;
  #timer: Timer | null = null;

  constructor(dependencies: LinkDependencies) {
    this.#dependencies = dependencies;
  }

  get isPaused(): boolean {
    return this.#timer !== null;
  }

  /**
   * Records the loss of a connection that lasted `aliveMs`. The first redial is immediate, unless
   * the connection was so short-lived that it counts as a failed dial.
   */
  lost(aliveMs: number): void {
    const { minMs, maxMs } = this.#dependencies.backoff;
    if (aliveMs > maxMs) this.#retries = 0;
    else if (aliveMs < minMs) this.pause();
  }

  pause(): void {
    const { backoff, random, scheduler } = this.#dependencies;
    const limitMs = getBackoffMs(this.#retries++, backoff.minMs, backoff.maxMs);
    // Wait 50% to 100% of the delay, so that peers that disconnected together do not redial
    // together.
    const delayMs = limitMs / 2 + (random.uint32() % (limitMs / 2 + 1));
    this.#timer?.cancel();
    this.#timer = scheduler.setTimer(delayMs, () => {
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
