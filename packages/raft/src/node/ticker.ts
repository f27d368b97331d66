import type { Clock, Scheduler, Timer } from "@octopii/interfaces";

/** What the {@link Ticker} needs from its node. */
export interface TickerOwner {
  /** The number of ticks that may pass before the node has to look at the time; at least 1. */
  getSleepTicks(): number;
  /** Receives each tick once, so that the core's next step counts it. */
  count(ticks: number): void;
  /** The timer has fired. Its ticks are counted after this call. */
  expire(): void;
  /** The timer's ticks are counted, and the next timer is set. */
  ticked(): void;
}

/**
 * Turns the time into the core's ticks. Waking up for each tick would be most of an idle follower's
 * work, so one timer may span several. A turn that runs meanwhile counts those that have elapsed.
 */
export class Ticker {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #tickMs: number;
  readonly #owner: TickerOwner;
  #timer: Timer | null = null;
  /** The time of the last tick that was counted. */
  #tickedAt = 0;
  /** The number of ticks from then until the timer fires. */
  #ticksLeft = 1;
  #isStopped = false;

  constructor(time: { clock: Clock; scheduler: Scheduler }, tickMs: number, owner: TickerOwner) {
    this.#clock = time.clock;
    this.#scheduler = time.scheduler;
    this.#tickMs = tickMs;
    this.#owner = owner;
  }

  start(): void {
    this.#schedule(0);
  }

  /** Counts the ticks that have elapsed before a turn. The last one is left to the timer. */
  countElapsed(): void {
    if (this.#ticksLeft <= 1) return;
    const elapsed = Math.floor((this.#clock.now() - this.#tickedAt) / this.#tickMs);
    const ticks = Math.min(elapsed, this.#ticksLeft - 1);
    this.#owner.count(ticks);
    this.#ticksLeft -= ticks;
    this.#tickedAt += ticks * this.#tickMs;
  }

  /** Sets an earlier timer if a turn has brought work that needs a tick before the current one. */
  shortenSleep(): void {
    if (this.#ticksLeft > 1 && this.#ticksLeft > this.#owner.getSleepTicks())
      this.#schedule(this.#clock.now() - this.#tickedAt);
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  /** @param elapsedMs - The time since the last tick. */
  #schedule(elapsedMs: number): void {
    if (this.#isStopped) return;
    this.#timer?.cancel();
    this.#tickedAt = this.#clock.now() - elapsedMs;
    this.#ticksLeft = this.#owner.getSleepTicks();
    const delayMs = Math.max(0, this.#ticksLeft * this.#tickMs - elapsedMs);
    this.#timer = this.#scheduler.setTimer(delayMs, () => {
      this.#owner.expire();
      this.#owner.count(this.#ticksLeft);
      this.#schedule(0);
      this.#owner.ticked();
    });
  }
}
