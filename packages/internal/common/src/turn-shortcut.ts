import type { Clock, Scheduler } from "@octopii/interfaces";

/** A shorter turn is worth waiting for, because the batch that it gathers saves more time. */
const minTurnMs = 4;
/** The early runs of one turn may take half as long as the previous turn, up to this limit. */
const maxBudgetMs = 20;
/** Covers the messages and writes that a run causes, and bounds runs that take no time. */
const minRunMs = 1;
/** While turns are short, one is measured at most this often. */
const probeIntervalMs = 250;

/**
 * Runs work in a microtask while the turns of the event loop are long. Waiting for the end of such
 * a turn mostly means waiting for the application, whose work adds nothing to a batch.
 *
 * Early runs spend a budget that only a turn of the event loop renews, so a loop of calls cannot
 * starve timers and I/O. A request may therefore have no effect. The owner must also schedule its
 * work with `nextTurn`, where the rest forms one batch.
 */
export class TurnShortcut {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #work: () => void;
  #budgetMs = 0;
  #isQueued = false;
  #wasLong = false;
  /** When a request may start the next measurement. Infinite while one is about to start. */
  #probeAt: number;

  /** @param work - Must not throw, and may find nothing to do. */
  constructor({ clock, scheduler }: { clock: Clock; scheduler: Scheduler }, work: () => void) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#work = work;
    this.#probeAt = clock.now() + probeIntervalMs;
  }

  /** Runs the work after the caller's remaining synchronous calls, if the budget allows it. */
  request(): void {
    if (this.#isQueued) return;
    if (this.#clock.now() >= this.#probeAt) this.#measureTurn();
    if (this.#budgetMs <= 0) return;
    this.#isQueued = true;
    queueMicrotask(this.#run);
  }

  readonly #run = (): void => {
    this.#isQueued = false;
    if (this.#budgetMs <= 0) return;
    const startedAt = this.#clock.now();
    this.#work();
    this.#budgetMs -= Math.max(minRunMs, this.#clock.now() - startedAt);
  };

  /** Measures the next turn, because an unknown part of this one has already passed. */
  #measureTurn(): void {
    this.#probeAt = Infinity;
    this.#scheduler.nextTurn(() => {
      const startedAt = this.#clock.now();
      this.#probeAt = this.#wasLong ? startedAt : startedAt + probeIntervalMs;
      this.#scheduler.nextTurn(() => {
        const turnMs = this.#clock.now() - startedAt;
        this.#wasLong = turnMs >= minTurnMs;
        this.#budgetMs = this.#wasLong ? Math.min(turnMs / 2, maxBudgetMs) : 0;
        if (this.#wasLong && this.#probeAt !== Infinity) this.#probeAt = startedAt;
      });
    });
  }
}
