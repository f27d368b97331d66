import type { Clock, Scheduler, Timer } from "@octopii/interfaces";

interface PendingTimer {
  readonly due: number;
  readonly callback: () => void;
  cancelled: boolean;
}

/**
 * A manually advanced clock and scheduler. Deliveries simulate I/O, and `nextTurn` callbacks run
 * once none are left.
 */
export class ManualTime implements Clock, Scheduler {
  #now = 1_000;
  #deliveries: (() => void)[] = [];
  #turns: (() => void)[] = [];
  readonly #timers: PendingTimer[] = [];
  timersSet = 0;

  now(): number {
    return this.#now;
  }

  wallTime(): number {
    return this.#now;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const timer: PendingTimer = { due: this.#now + delayMs, callback, cancelled: false };
    this.#timers.push(timer);
    this.timersSet += 1;
    return {
      cancel: () => {
        timer.cancelled = true;
      },
    };
  }

  nextTurn(callback: () => void): void {
    this.#turns.push(callback);
  }

  deliver(callback: () => void): void {
    this.#deliveries.push(callback);
  }

  get liveTimers(): number {
    return this.#timers.filter((timer) => !timer.cancelled).length;
  }

  /** Runs deliveries, turns and promise callbacks until none are left. */
  async settle(): Promise<void> {
    for (let round = 0; round < 10_000; round++) {
      await new Promise((resolve) => setImmediate(resolve));
      if (!this.#runBatch()) return;
    }
    throw new Error("settle() did not become idle after 10,000 rounds.");
  }

  /** Advances the clock, running each timer at its due time. */
  async advance(ms: number): Promise<void> {
    await this.settle();
    const end = this.#now + ms;
    for (;;) {
      const next = this.#nextTimer(end);
      if (next === undefined) break;
      this.#now = Math.max(this.#now, next.due);
      next.cancelled = true;
      next.callback();
      await this.settle();
    }
    this.#now = end;
    await this.settle();
  }

  #nextTimer(end: number): PendingTimer | undefined {
    return this.#timers
      .filter((timer) => !timer.cancelled && timer.due <= end)
      .sort((a, b) => a.due - b.due)[0];
  }

  #runBatch(): boolean {
    const batch = this.#deliveries.length > 0 ? this.#deliveries : this.#turns;
    if (batch === this.#deliveries) this.#deliveries = [];
    else this.#turns = [];
    for (const callback of batch) callback();
    return batch.length > 0;
  }
}
