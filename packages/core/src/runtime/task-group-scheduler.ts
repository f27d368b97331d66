import type { Scheduler, Timer } from "@octopii/interfaces";

const noopTimer: Timer = { cancel: () => undefined };

/**
 * The scheduler of a task group. {@link close} cancels all its timers. `nextTurn` callbacks still
 * run, because a caller may be awaiting their result. As with the base scheduler, a callback that
 * throws crashes the process.
 */
export class TaskGroupScheduler implements Scheduler {
  readonly #base: Scheduler;
  readonly #timers = new Set<GroupTimer>();
  #turns = 0;
  #closed = false;

  constructor(base: Scheduler) {
    this.#base = base;
  }

  /** The number of pending timers. */
  get timers(): number {
    return this.#timers.size;
  }

  /** The total number of `nextTurn` calls. */
  get turns(): number {
    return this.#turns;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    if (this.#closed) return noopTimer;
    const timer = new GroupTimer(this.#timers, callback);
    timer.inner = this.#base.setTimer(delayMs, timer.fire);
    this.#timers.add(timer);
    return timer;
  }

  nextTurn(callback: () => void): void {
    this.#turns += 1;
    this.#base.nextTurn(callback);
  }

  close(): void {
    this.#closed = true;
    for (const timer of [...this.#timers]) timer.cancel();
  }
}

class GroupTimer implements Timer {
  inner: Timer = noopTimer;
  readonly #all: Set<GroupTimer>;
  readonly #callback: () => void;
  readonly fire = (): void => {
    this.#all.delete(this);
    this.#callback();
  };

  constructor(all: Set<GroupTimer>, callback: () => void) {
    this.#all = all;
    this.#callback = callback;
  }

  cancel(): void {
    this.#all.delete(this);
    this.inner.cancel();
  }
}
