import type { Clock, Scheduler } from "@octopii/interfaces";

/** The weight of the latest turn in the average. */
const lastTurnWeight = 1 / 8;

/**
 * Divides long work into slices, one in each turn of the event loop. A slice lasts as long as the
 * rest of a recent turn on average, so the work gets up to half of a busy process. With a fixed
 * amount for each turn, it would starve when turns are long. Without the average, a slice would
 * double each single pause, such as a garbage collection.
 */
export class TimeShare {
  readonly #clock: Pick<Clock, "now">;
  readonly #scheduler: Scheduler;
  readonly #minSliceMs: number;
  readonly #maxSliceMs: number;
  #sliceEndsAt = 0;
  /** The moving average of the time between two slices. */
  #otherMs = 0;
  /** When the work last finished a step. */
  #steppedAt: number;
  /** Resolves when the turn of the current slice has ended. Null from then on. */
  #turn: Promise<void> | null = null;

  /**
   * @param minSliceMs - The slice in an idle process. With 0, it is about one step.
   * @param maxSliceMs - Keeps a long slice from delaying heartbeats and calls further.
   */
  constructor(
    { clock, scheduler }: { readonly clock: Pick<Clock, "now">; readonly scheduler: Scheduler },
    minSliceMs = 0,
    maxSliceMs = 100,
  ) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#minSliceMs = minSliceMs;
    this.#maxSliceMs = maxSliceMs;
    this.#steppedAt = clock.now();
    void this.#startSlice();
  }

  /** Call it after each step. Returns a promise if the work must wait for the next turn. */
  step(): Promise<void> | null {
    // The turn may also have ended while the work waited for I/O, or for another time share.
    const turn = this.#turn ?? this.#startSlice();
    this.#steppedAt = this.#clock.now();
    return this.#steppedAt < this.#sliceEndsAt ? null : turn.then(this.#resume);
  }

  /** Of several pieces of work that wait together, the first starts the slice for all. */
  readonly #resume = (): void => {
    if (this.#turn === null) void this.#startSlice();
  };

  #startSlice(): Promise<void> {
    const now = this.#clock.now();
    const otherMs = Math.min(now - this.#steppedAt, this.#maxSliceMs);
    this.#otherMs += (otherMs - this.#otherMs) * lastTurnWeight;
    this.#sliceEndsAt = now + Math.max(this.#minSliceMs, this.#otherMs);
    this.#turn = new Promise((resolve) =>
      this.#scheduler.nextTurn(() => {
        this.#turn = null;
        resolve();
      }),
    );
    return this.#turn;
  }
}
