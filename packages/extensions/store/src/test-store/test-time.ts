import type { Clock, Scheduler, Timer } from "@octopii/interfaces";
import { realScheduler } from "./io/real-scheduler.ts";
import { TestingError } from "./testing-package.ts";

/** More turns than this at one instant are treated as an infinite loop. */
const maxTurns = 1_000_000;

interface PendingTimer {
  readonly at: number;
  readonly callback: () => void;
}

/**
 * A clock that stands still until it is moved. Callbacks without a delay run on the real event
 * loop, so a node serves calls by itself. All times are whole milliseconds.
 */
export class TestTime implements Clock, Scheduler {
  #now = 0;
  #wallTime: number;
  readonly #timers = new Set<PendingTimer>();
  #pendingTurns = 0;

  constructor(wallTime: number) {
    this.#wallTime = wallTime;
  }

  now(): number {
    return this.#now;
  }

  wallTime(): number {
    return this.#wallTime;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer = { at: this.#now + Math.ceil(delayMs), callback };
    this.#timers.add(timer);
    if (delayMs <= 0) this.nextTurn(() => this.#fire(timer));
    return { cancel: () => void this.#timers.delete(timer) };
  }

  nextTurn(callback: () => void): void {
    this.#pendingTurns++;
    realScheduler.nextTurn(() => {
      this.#pendingTurns--;
      callback();
    });
  }

  /** The time until the next timer, or Infinity. */
  get nextDelayMs(): number {
    return Math.max(0, (this.#findNextTimer()?.at ?? Infinity) - this.#now);
  }

  /** Moves both clocks, without firing timers. */
  jump(ms: number): void {
    this.#now += ms;
    this.#wallTime += ms;
  }

  /**
   * Runs callbacks until none is due. The work of each timer ends before the next one fires, so
   * after a jump of the time, an overdue heartbeat still cancels the timeout that waits for it.
   */
  async runDue(): Promise<void> {
    for (let turns = 0; turns < maxTurns; turns++) {
      await new Promise<void>((resolve) => realScheduler.nextTurn(resolve));
      if (this.#pendingTurns > 0) continue;
      const timer = this.#findNextTimer();
      if (timer === undefined || timer.at > this.#now) return;
      this.#fire(timer);
    }
    const message = `The store is still busy after ${maxTurns} turns of the event loop. Check for a timer or a job that repeats itself without a delay.`;
    throw new TestingError("OCTOPII_TESTING_STALLED", message);
  }

  /**
   * Fires timers until `isDone` returns true or none is left. Only the monotonic clock moves, so
   * starting and closing a node take none of the store's time.
   */
  async runUntil(isDone: () => boolean): Promise<void> {
    await this.runDue();
    while (!isDone() && this.#timers.size > 0) {
      this.#now += this.nextDelayMs;
      await this.runDue();
    }
  }

  #findNextTimer(): PendingTimer | undefined {
    let first: PendingTimer | undefined;
    for (const timer of this.#timers) if (timer.at < (first?.at ?? Infinity)) first = timer;
    return first;
  }

  #fire(timer: PendingTimer): void {
    if (this.#timers.delete(timer)) timer.callback();
  }
}
