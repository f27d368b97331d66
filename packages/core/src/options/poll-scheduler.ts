import type { Clock, Scheduler, Timer } from "@octopii/interfaces";

/** More than Raft's default tick, so that a poll finds a tick to run on. */
const maxEarlyMs = 125;

interface Poll {
  readonly earliestAt: number;
  readonly timer: Timer;
  readonly callback: () => void;
}

/**
 * The scheduler of a node's periodic checks. Waking the process costs more than a check does, so a
 * timer that is almost due runs early, together with Raft's tick, a heartbeat or another check.
 */
export class PollScheduler implements Scheduler {
  readonly #clock: Clock;
  readonly #base: Scheduler;
  readonly #polls = new Set<Poll>();

  constructor(clock: Clock, base: Scheduler) {
    this.#clock = clock;
    this.#base = base;
  }

  setTimer(delayMs: number, callback: () => void): Timer {
    const earliestAt = this.#clock.now() + Math.max(delayMs / 2, delayMs - maxEarlyMs);
    const timer = this.#base.setTimer(delayMs, () => this.runDue(poll));
    const poll: Poll = { earliestAt, timer, callback };
    this.#polls.add(poll);
    return { cancel: () => this.#remove(poll) };
  }

  nextTurn(callback: () => void): void {
    this.#base.nextTurn(callback);
  }

  /** Runs the timers that are almost due, and `expired` whatever the clock shows. */
  runDue(expired?: Poll): void {
    const now = this.#clock.now();
    for (const poll of this.#polls) {
      if (poll !== expired && now <= poll.earliestAt) continue;
      this.#remove(poll);
      poll.callback();
    }
  }

  #remove(poll: Poll): void {
    this.#polls.delete(poll);
    poll.timer.cancel();
  }
}
