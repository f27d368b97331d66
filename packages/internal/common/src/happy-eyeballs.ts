import type { Scheduler, Timer } from "@octopii/interfaces";

/** How long to wait for one attempt before also starting the next (RFC 8305 §8). */
const connectionAttemptDelayMs = 250;

/**
 * Staggers connection attempts (RFC 8305 §5). The next one starts after a delay, or as soon as one
 * fails. Earlier attempts continue, and the caller owns their results.
 */
export class HappyEyeballs<Target> {
  readonly #targets: readonly Target[];
  readonly #scheduler: Scheduler;
  readonly #start: (target: Target, index: number) => void;
  #started = 0;
  #failed = 0;
  #timer: Timer | null = null;

  constructor(
    targets: readonly Target[],
    scheduler: Scheduler,
    start: (target: Target, index: number) => void,
  ) {
    this.#targets = targets;
    this.#scheduler = scheduler;
    this.#start = start;
  }

  /** Starts the next attempt, if there is one. Call it once to begin. */
  startNext(): void {
    this.#timer?.cancel();
    const index = this.#started;
    if (index === this.#targets.length) return;
    if (++this.#started < this.#targets.length)
      this.#timer = this.#scheduler.setTimer(connectionAttemptDelayMs, () => this.startNext());
    this.#start(this.#targets[index] as Target, index);
  }

  /** Records a failure and starts the next attempt. Returns true if all attempts have failed. */
  fail(): boolean {
    if (++this.#failed === this.#targets.length) return true;
    this.startNext();
    return false;
  }

  /** Starts no further attempt. */
  stop(): void {
    this.#timer?.cancel();
    this.#started = this.#targets.length;
  }
}
