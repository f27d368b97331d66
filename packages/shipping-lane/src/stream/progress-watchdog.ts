import type { Clock, Scheduler, Timer } from "@octopii/interfaces";

/**
 * Describes a transfer that timed out, with the remedy. Each side applies its own timeout, and
 * either may expire first, so both use this text.
 */
export function describeStall(timeoutMs: number, isStream: boolean): string {
  const stall = `made no progress for ${timeoutMs} ms (noProgressTimeoutMs). If it can pause for that long, raise that option on both the sender and the receiver's lane.`;
  if (!isStream) return stall;
  return `${stall} If one producer feeds many streams, the sender's maxSendingPerConnection and the receiver's maxReceivingPerPeer must allow all of them at once.`;
}

/**
 * Calls back after `timeoutMs` without progress. Recording progress does not reset the timer, so it
 * is cheap.
 */
export class ProgressWatchdog {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #timeoutMs: number;
  readonly #expired: () => void;
  #lastProgressAt: number;
  #timer: Timer | null;

  constructor(
    dependencies: { readonly clock: Clock; readonly scheduler: Scheduler },
    timeoutMs: number,
    expired: () => void,
  ) {
    this.#clock = dependencies.clock;
    this.#scheduler = dependencies.scheduler;
    this.#timeoutMs = timeoutMs;
    this.#expired = expired;
    this.#lastProgressAt = dependencies.clock.now();
    this.#timer = this.#arm(timeoutMs);
  }

  /** The time since the last progress. */
  get idleMs(): number {
    return this.#clock.now() - this.#lastProgressAt;
  }

  recordProgress(): void {
    this.#lastProgressAt = this.#clock.now();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = null;
  }

  #arm(delayMs: number): Timer {
    return this.#scheduler.setTimer(delayMs, () => {
      const left = this.#lastProgressAt + this.#timeoutMs - this.#clock.now();
      // Progress was recorded since the timer was set, or the timer fired early.
      if (left > 0) this.#timer = this.#arm(left);
      else this.#expired();
    });
  }
}
