import { aNumber, checkOptions } from "@octopii/common";
import type { Clock, Scheduler, Timer } from "@octopii/interfaces";
import { TestingError } from "../errors.ts";

/** More callbacks than this in one `advance()` are treated as an infinite loop. */
const maxCallbacks = 1_000_000;

interface PendingTimer extends Timer {
  readonly due: number;
  callback: (() => void) | null;
}

/** A clock and a scheduler for unit tests. Time passes only in `advance()`, synchronously. */
export interface ManualTime {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  /** The number of pending timers and `nextTurn` callbacks. */
  readonly pending: number;
  /**
   * Advances time by `milliseconds` and runs all callbacks that become due. Timers run in order of
   * due time, then of creation. `nextTurn` callbacks run after all timers due at the same instant.
   * `advance(0)` runs the callbacks that are due now. Microtasks do not run between callbacks, so
   * await them separately. Errors thrown by callbacks propagate.
   * @throws {TestingError} `OCTOPII_TESTING_STALLED` after a million callbacks.
   */
  advance(milliseconds: number): void;
}

/** Options of {@link createManualTime}. */
export interface ManualTimeOptions {
  /** The initial `clock.wallTime()`. Default: 1,767,225,600,000 (2026-01-01T00:00:00Z). */
  readonly startWallTime?: number;
}

class ManualTimeSource implements ManualTime {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  #now = 0;
  #timers: PendingTimer[] = [];
  #turns: (() => void)[] = [];
  #advancing = false;

  constructor(startWallTime: number) {
    this.clock = { now: () => this.#now, wallTime: () => startWallTime + this.#now };
    this.scheduler = {
      setTimer: (delayMs, callback) => this.#setTimer(delayMs, callback),
      nextTurn: (callback) => {
        this.#turns.push(callback);
      },
    };
  }

  get pending(): number {
    return this.#timers.length + this.#turns.length;
  }

  advance(milliseconds: number): void {
    if (!(milliseconds >= 0 && Number.isFinite(milliseconds))) {
      throw new RangeError(
        `milliseconds must be a finite, non-negative number, but got ${milliseconds}.`,
      );
    }
    if (this.#advancing)
      throw new TestingError(
        "OCTOPII_TESTING_STATE",
        "advance() must not be called from a callback that it is running.",
      );
    this.#advancing = true;
    try {
      this.#run(this.#now + milliseconds);
    } finally {
      this.#advancing = false;
    }
  }

  #run(until: number): void {
    for (let callbacks = 0; ; callbacks += 1) {
      if (callbacks > maxCallbacks) {
        throw new TestingError(
          "OCTOPII_TESTING_STALLED",
          `advance() ran ${maxCallbacks} callbacks without finishing. Check for a callback that reschedules itself.`,
        );
      }
      const first = this.#timers[0];
      if (
        first !== undefined &&
        (first.due <= this.#now || (this.#turns.length === 0 && first.due <= until))
      ) {
        this.#timers.shift();
        this.#now = Math.max(this.#now, first.due);
        first.callback?.();
        continue;
      }
      const turns = this.#turns;
      if (turns.length === 0) break;
      this.#turns = [];
      for (const turn of turns) turn();
    }
    this.#now = until;
  }

  #setTimer(delayMs: number, callback: () => void): Timer {
    if (!Number.isFinite(delayMs))
      throw new RangeError(`delayMs must be a finite number, but got ${delayMs}.`);
    const entry: PendingTimer = {
      due: this.#now + Math.max(0, delayMs),
      callback,
      cancel: () => {
        entry.callback = null;
        this.#timers = this.#timers.filter((other) => other !== entry);
      },
    };
    if (delayMs > 0) this.#insert(entry);
    else this.#turns.push(() => entry.callback?.());
    return entry;
  }

  #insert(entry: PendingTimer): void {
    let index = this.#timers.length;
    while (index > 0 && (this.#timers[index - 1] as PendingTimer).due > entry.due) index -= 1;
    this.#timers.splice(index, 0, entry);
  }
}

/** Creates a clock and a scheduler that the test advances manually. */
export function createManualTime(options: ManualTimeOptions = {}): ManualTime {
  checkOptions("createManualTime()", options, { startWallTime: aNumber });
  return new ManualTimeSource(options.startWallTime ?? 1_767_225_600_000);
}
