import type { Scheduler, Timer } from "@octopii/interfaces";

/**
 * Ends an announced pause of the leader on time. A blocked process counts a single tick for the
 * whole block, so a pause that was measured in ticks would grow by the length of each block.
 */
export class PauseTimer {
  readonly #scheduler: Scheduler;
  readonly #setPaused: (isPaused: boolean) => void;
  #timer: Timer | null = null;

  constructor(scheduler: Scheduler, setPaused: (isPaused: boolean) => void) {
    this.#scheduler = scheduler;
    this.#setPaused = setPaused;
  }

  /** Replaces the current pause. A duration of 0 only ends it. */
  start(durationMs: number): void {
    this.cancel();
    this.#setPaused(durationMs > 0);
    if (durationMs > 0)
      this.#timer = this.#scheduler.setTimer(durationMs, () => this.#setPaused(false));
  }

  cancel(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }
}
