import { onAbort } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import type { Write } from "../data/encoding/rows.ts";
import type { StoreParts } from "../schema/store-parts.ts";

/** A scheduler's timer is monotonic, so the loop wakes this often to notice a jump of log time. */
const maxSleepMs = 10_000;

interface DueWork {
  /** The start of the row keys whose writes can change when work is due. */
  readonly keyPrefix: string;
  /** Called for each applied write to such a row. */
  onWrite(write: Write): void;
  /** Starts the work that is due, which may be none, and requests the next run. */
  run(): void;
}

/**
 * Runs a leader's time-driven work at the earliest requested time, until `signal` aborts. Each run
 * clears the requested time, so a store with no future work holds no timer.
 */
export class DueWorkLoop {
  readonly #parts: StoreParts;
  readonly #signal: AbortSignal;
  readonly #work: DueWork;
  #timer: Timer | undefined;
  #dueAt = Infinity;
  /** The log time of the next run, which is at most `maxSleepMs` away. */
  #runsAt = Infinity;

  constructor(parts: StoreParts, signal: AbortSignal, work: DueWork) {
    this.#parts = parts;
    this.#signal = signal;
    this.#work = work;
    const { keyPrefix } = work;
    const unsubscribe = parts.machine.subscribe({
      onApplied({ transactions }) {
        for (const { writes } of transactions)
          for (const write of writes) if (write.key.startsWith(keyPrefix)) work.onWrite(write);
      },
      onRestored: () => this.wake(),
    });
    onAbort(signal, () => {
      unsubscribe();
      this.#timer?.cancel();
    });
  }

  /** The earliest log time that was requested since the last run, or Infinity. */
  get dueAt(): number {
    return this.#dueAt;
  }

  /** Requests a run no later than the log time `at`. Infinity requests nothing. */
  runBy(at: number): void {
    if (at >= this.#dueAt || this.#signal.aborted) return;
    const { executor, scheduler, onWorkScheduled } = this.#parts;
    this.#dueAt = at;
    onWorkScheduled?.(at);
    if (at >= this.#runsAt) return;
    const now = executor.now();
    this.#runsAt = Math.min(at, now + maxSleepMs);
    this.#timer?.cancel();
    this.#timer = scheduler.setTimer(Math.max(this.#runsAt - now, 0), () => this.#run());
  }

  /** Requests a run within `maxSleepMs`, for work that has no exact time. */
  poll(): void {
    this.runBy(Number.MAX_SAFE_INTEGER);
  }

  /** Requests a run in the next turn of the event loop, which is sooner than any timer. */
  wake(): void {
    if (this.#runsAt === -Infinity || this.#signal.aborted) return;
    this.#dueAt = -Infinity;
    this.#runsAt = -Infinity;
    this.#timer?.cancel();
    this.#parts.scheduler.nextTurn(() => this.#run());
  }

  #run(): void {
    this.#dueAt = Infinity;
    this.#runsAt = Infinity;
    if (!this.#signal.aborted) this.#work.run();
  }
}
