import type { Clock, Scheduler, Timer } from "@octopii/interfaces";

/** Longer than a nearby client takes to send its next command, and far below a tick. */
const maxDelayMs = 5;
/**
 * A shorter series of commands gains too little, so its watchers are not delayed. Watchers are
 * callers on followers, which see a command only once the commit index arrives.
 */
const minSeriesLength = 4;
/**
 * Applying more than this costs a follower more than a message. It should do so while the caller
 * prepares the next proposal, because doing it afterwards delays the response to that proposal.
 */
const maxSeriesBytes = 8 * 1024;
/** How long the delay stays off after a follower has requested a read index. */
const suspensionMs = 1_000;

/**
 * Decides whether the leader's new commit index waits for the next entries. A separate message and
 * its response would double the traffic of a caller that proposes one command at a time. The index
 * waits only while small proposals closely follow commits, so an isolated command is not delayed.
 */
export class CommitDelay {
  /** Whether the core should keep the commit index until it has entries to send. */
  isHolding = false;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #wake: () => void;
  #committedAt = Number.NEGATIVE_INFINITY;
  /** How many consecutive small proposals have closely followed a commit. */
  #seriesLength = 0;
  #suspendedUntil = Number.NEGATIVE_INFINITY;
  /** Shared by consecutive commits, so it can fire before the latest one is due. */
  #timer: Timer | null = null;

  /** @param wake - schedules a step. */
  constructor({ clock, scheduler }: { clock: Clock; scheduler: Scheduler }, wake: () => void) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#wake = wake;
  }

  /** @param isPending - whether the step left a commit index unsent. */
  recordStep(proposals: readonly Uint8Array[] | undefined, isPending: boolean): void {
    if (proposals !== undefined && proposals.length > 0) {
      let bytes = 0;
      for (const { length } of proposals) bytes += length;
      const isClose = this.#clock.now() - this.#committedAt < maxDelayMs;
      this.#seriesLength = isClose && bytes <= maxSeriesBytes ? this.#seriesLength + 1 : 0;
    }
    if (!isPending) this.isHolding = false;
    if (!isPending || this.isHolding) return;
    this.#committedAt = this.#clock.now();
    this.isHolding =
      this.#seriesLength >= minSeriesLength && this.#committedAt >= this.#suspendedUntil;
    if (this.isHolding) this.#timer ??= this.#scheduler.setTimer(maxDelayMs, this.#onTimer);
    else this.#wake();
  }

  /** Call this when a caller on a follower waits for the commit index. A step must follow. */
  suspend(): void {
    this.isHolding = false;
    this.#suspendedUntil = this.#clock.now() + suspensionMs;
  }

  stop(): void {
    this.#timer?.cancel();
  }

  readonly #onTimer = (): void => {
    this.#timer = null;
    if (!this.isHolding) return;
    const leftMs = this.#committedAt + maxDelayMs - this.#clock.now();
    if (leftMs >= 1) this.#timer = this.#scheduler.setTimer(leftMs, this.#onTimer);
    else {
      this.isHolding = false;
      this.#wake();
    }
  };
}
