import { Cron } from "croner";

const dayMs = 24 * 60 * 60 * 1000;

/**
 * Whether an expression runs at specific hours of the day, like `30 2 * * *` or `@daily`. Those
 * follow the local clock across a daylight saving change. Others, like `0 * * * *`, keep running at
 * the same interval.
 */
function hasFixedHours(expression: string): boolean {
  const fields = expression.trim().toLowerCase().split(/\s+/);
  if (fields.length === 1) return fields[0] !== "@hourly" && fields[0]?.startsWith("@") === true;
  // croner reads `?` as `*`.
  return /^[^*?]/.test(fields[fields.length === 5 ? 1 : 2] ?? "");
}

/**
 * Adapts croner to milliseconds since the epoch. No result depends on the current time.
 *
 * croner repeats or drops some times at a daylight saving change. For a schedule with fixed hours,
 * croner therefore works in UTC on wall times (local clock readings treated as if they were UTC),
 * and this class converts its results to real instants.
 */
export class Schedule {
  readonly #cron: Cron;
  /** Formats the time zone's offset. Null if croner handles the time zone. */
  readonly #zone: Intl.DateTimeFormat | null;

  /** Throws if the expression or the time zone is invalid, or if no time matches. */
  constructor(expression: string, timeZone: string) {
    this.#zone = hasFixedHours(expression)
      ? new Intl.DateTimeFormat("en-US", { timeZone, timeZoneName: "longOffset" })
      : null;
    // Without a callback, croner starts no timer.
    this.#cron = new Cron(expression, { timezone: this.#zone === null ? timeZone : "UTC" });
    if (this.getNext(0) === null) throw new RangeError("no date matches the expression");
  }

  /** Returns the first time after `time`, or null if the schedule has ended. */
  getNext(time: number): number | null {
    if (this.#zone === null) return this.#cron.nextRun(new Date(time))?.getTime() ?? null;
    for (let wallTime = time + this.#getOffset(time); ;) {
      const next = this.#cron.nextRun(new Date(wallTime))?.getTime();
      if (next === undefined) return null;
      const instant = this.#toInstant(next);
      // When the clocks go back, an hour occurs twice, and `instant` is in its first occurrence. If
      // `time` is in the second, that run is in the past, so look for the next one.
      if (instant > time) return instant;
      wallTime = next;
    }
  }

  /**
   * Returns the last scheduled time that is not after `now`. `due` is a scheduled time in the past.
   * Uses binary search, because years of runs may lie between the two.
   */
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

  /**
   * Converts a wall time to milliseconds since the epoch. If the clocks go back and it occurs
   * twice, returns the first. If they jump forward over it, returns the moment of the jump.
   */
  #toInstant(wallTime: number): number {
    const before = this.#getOffset(wallTime - dayMs);
    const after = this.#getOffset(wallTime + dayMs);
    for (const offset of [before, after])
      if (this.#getOffset(wallTime - offset) === offset) return wallTime - offset;
    let [low, high] = [wallTime - after, wallTime - before];
    while (high - low > 1) {
      const middle = Math.floor((low + high) / 2);
      if (this.#getOffset(middle) === after) high = middle;
      else low = middle;
    }
    return high;
  }

  /** Returns how far the local time is ahead of UTC, in milliseconds. */
  #getOffset(time: number): number {
    const [, sign, hours = 0, minutes = 0, seconds = 0] =
      /GMT([+-])(\d+):(\d+)(?::(\d+))?/.exec(this.#zone?.format(time) ?? "") ?? [];
    const offset = ((Number(hours) * 60 + Number(minutes)) * 60 + Number(seconds)) * 1000;
    return sign === "-" ? -offset : offset;
  }
}
