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

  /** @param resume - Called in the turn after one whose slice was used up. */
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

  spend(elapsedMs: number): void {
    this.#spentMs += elapsedMs;
    if (!this.#isRenewalScheduled) this.#scheduler.nextTurn(this.#renew);
    this.#isRenewalScheduled = true;
  }

  readonly #renew = (): void => {
    const wasUsedUp = this.isUsedUp;
    this.#isRenewalScheduled = false;
    this.#spentMs = 0;
    if (wasUsedUp) this.#resume();
  };
}
