import { checkArgument, integer } from "@octopii/common";
import { StoreError } from "../definition/errors.ts";
import type { RunningJobs } from "./running-jobs.ts";
import type { TestTime } from "./test-time.ts";
import { TestingError } from "./testing-package.ts";

/**
 * Implements `TestStore.advance`. An idle node has several timers a second, so the time jumps from
 * one piece of the store's work to the next. To the node, a jump is a pause of its process.
 */
export class Stepper {
  readonly #time: TestTime;
  readonly #running: RunningJobs;
  readonly #advanceTimers: ((ms: number) => unknown) | undefined;
  /** The times at which the store has scheduled work. */
  readonly #stops = new Set<number>();
  #isAdvancing = false;
  #isClosed = false;

  constructor(time: TestTime, running: RunningJobs, advanceTimers?: (ms: number) => unknown) {
    this.#time = time;
    this.#running = running;
    this.#advanceTimers = advanceTimers;
  }

  addStop(at: number): void {
    this.#stops.add(Math.ceil(at));
  }

  close(): void {
    this.#isClosed = true;
  }

  async advance(ms: number): Promise<void> {
    checkArgument("advance()", "ms", ms, integer(0));
    if (this.#isAdvancing) {
      const message = "advance() is already running. Await it before calling it again.";
      throw new TestingError("OCTOPII_TESTING_STATE", message);
    }
    this.#isAdvancing = true;
    try {
      await this.#advanceTo(this.#time.wallTime() + ms);
    } finally {
      this.#isAdvancing = false;
    }
  }

  async #advanceTo(end: number): Promise<void> {
    const awaited = new WeakSet<Promise<void>>();
    for (;;) {
      do await this.#time.runDue();
      while (await this.#running.wait(awaited));
      if (this.#isClosed)
        throw new StoreError("OCTOPII_CLOSED", "The store is closed. Await advance() first.");
      const now = this.#time.wallTime();
      if (now >= end) return;
      const stepMs = Math.min(end, this.#findNextStop(now)) - now;
      this.#time.jump(stepMs);
      await this.#advanceTimers?.(stepMs);
    }
  }

  #findNextStop(now: number): number {
    // A running job needs every timer, for the renewals of its lease and for its timeout.
    let next = this.#running.isEmpty ? Infinity : now + this.#time.nextDelayMs;
    for (const at of this.#stops) {
      if (at <= now) this.#stops.delete(at);
      else next = Math.min(next, at);
    }
    return next;
  }
}
