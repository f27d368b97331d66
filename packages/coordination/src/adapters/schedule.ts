import { Cron } from "croner";

/** Adapts croner to milliseconds since the epoch. No result depends on the current time. */
export class Schedule {
  readonly #cron: Cron;

  /** Throws if the expression or the time zone is invalid, or if no time matches. */
  constructor(expression: string, timeZone: string) {
    // Without a callback, croner starts no timer.
    this.#cron = new Cron(expression, { timezone: timeZone });
    if (this.getNext(0) === null) throw new RangeError("no date matches the expression");
  }

  /** Returns the first time after `time`, or null if the schedule has ended. */
  getNext(time: number): number | null {
    return this.#cron.nextRun(new Date(time))?.getTime() ?? null;
  }

  /** Returns the last time up to `now`, given an earlier one. Bisects, as a gap can be years. */
  getLatest(due: number, now: number): number {
    let latest = due;
    let end = now;
    for (;;) {
      const next = this.getNext(latest);
      if (next === null || next > end) return latest;
      const middle = Math.floor((next + end) / 2);
      const later = this.getNext(middle);
      if (later !== null && later <= end) latest = later;
      else [latest, end] = [next, middle];
    }
  }
}
