import type { Scheduler } from "@octopii/interfaces";

/** How long handlers may block the event loop: half of the default heartbeat interval. */
export const sliceMs = 50;

/**
 * The time that handlers may use in one event loop turn. Without a limit, a burst of slow commands
 * would delay heartbeats until the leader is deposed. Each turn gets a whole slice, because time
 * from earlier turns would split a batch into two writes.
 */
export class TimeSlice {
  readonly #scheduler: Scheduler;
  readonly #resume: () => void;
  #spentMs = 0;
  #isRenewalScheduled = false;

  /**
   * @param resume - Called at the end of a turn in which handlers have run, if time is left. If
   *   none is, it is called in the next turn.
   */
  constructor(scheduler: Scheduler, resume: () => void) {
    this.#scheduler = scheduler;
    this.#resume = resume;
  }

  get remainingMs(): number {
    return sliceMs - this.#spentMs;
  }

  get isUsedUp(): boolean {
    return this.remainingMs <= 0;
  }

  /** Whether handlers have run in this turn, so that `resume` is going to be called. */
  get isStarted(): boolean {
    return this.#isRenewalScheduled;
  }

  spend(elapsedMs: number): void {
    this.#spentMs += elapsedMs;
    if (!this.#isRenewalScheduled) this.#scheduler.nextTurn(this.#endTurn);
    this.#isRenewalScheduled = true;
  }

  readonly #endTurn = (): void => {
    if (!this.isUsedUp) this.#resume();
    // Raft's turn follows this one, and must not wait for a second slice.
    if (this.isUsedUp) this.#scheduler.nextTurn(this.#renew);
    else this.#renew();
  };

  readonly #renew = (): void => {
    const wasUsedUp = this.isUsedUp;
    this.#isRenewalScheduled = false;
    this.#spentMs = 0;
    if (wasUsedUp) this.#resume();
  };
}
