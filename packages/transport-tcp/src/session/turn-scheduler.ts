import type { Scheduler } from "@octopii/interfaces";

/** The steps of a turn. */
export interface TurnOwner {
  /** The connection is closed and needs no more turns. */
  readonly isDone: boolean;
  readonly hasPendingEvents: boolean;
  /** Calls the application for pending events. */
  emitEvents(): void;
  /** Sends queued frames. Does not call the application. */
  send(): void;
  /** Called if a step throws. */
  onInternalError(error: unknown): void;
}

/** The most rounds of calling the application and sending in one turn. The rest waits a turn. */
const maxRounds = 8;

/** Batches the work of one connection into event loop turns. */
export class TurnScheduler {
  readonly #scheduler: Scheduler;
  readonly #owner: TurnOwner;
  /** A turn is running or scheduled. */
  #isDue = false;
  /** `wake` was called since the last round started sending. */
  #again = false;

  constructor(scheduler: Scheduler, owner: TurnOwner) {
    this.#scheduler = scheduler;
    this.#owner = owner;
  }

  /** Requests a turn. Joins the current turn if one is running, and otherwise schedules one. */
  wake(): void {
    this.#again = true;
    if (this.#isDue || this.#owner.isDone) return;
    this.#isDue = true;
    this.#scheduler.nextTurn(this.run);
  }

  /**
   * Reserves a turn, which the caller must then {@link run}. Returns false if one is already due.
   */
  claim(): boolean {
    if (this.#isDue) return false;
    this.#isDue = true;
    return true;
  }

  /** Runs a turn now. */
  readonly run = (): void => {
    // Work that is requested from here on joins this turn.
    this.#isDue = true;
    let isDone = true;
    try {
      isDone = this.#rounds();
    } catch (error) {
      this.#owner.onInternalError(error);
    }
    this.#isDue = false;
    if (!isDone) this.wake();
  };

  #rounds(): boolean {
    const owner = this.#owner;
    for (let round = 0; round < maxRounds; round += 1) {
      if (owner.isDone) return true;
      owner.emitEvents();
      this.#again = false;
      owner.send();
      if (!owner.hasPendingEvents && !this.#again) return true;
    }
    return false;
  }
}
