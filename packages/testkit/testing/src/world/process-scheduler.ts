import type { Scheduler, Timer } from "@octopii/interfaces";
import type { EventLoop } from "./event-loop.ts";
import type { MachineClock } from "./machine-clock.ts";
import type { Lifetime } from "./simulated-event.ts";

const noopTimer: Timer = { cancel: () => undefined };

/** The scheduler of one process incarnation. No callback runs after the process has died. */
export class ProcessScheduler implements Scheduler {
  readonly #loop: EventLoop;
  readonly #lifetime: Lifetime;
  readonly #clock: MachineClock;

  constructor(loop: EventLoop, lifetime: Lifetime, clock: MachineClock) {
    this.#loop = loop;
    this.#lifetime = lifetime;
    this.#clock = clock;
  }

  /** @throws RangeError if the delay is not finite. A real timer would silently use 1 ms. */
  setTimer(delayMs: number, callback: () => void): Timer {
    if (!Number.isFinite(delayMs))
      throw new RangeError(`delayMs must be a finite number, but got ${delayMs}.`);
    if (!this.#lifetime.alive) return noopTimer;
    if (delayMs <= 0) return this.#loop.postTurn(this.#lifetime, "timer", callback);
    return this.#loop.post(this.#clock.worldDelayUs(delayMs), this.#lifetime, "timer", 0, callback);
  }

  nextTurn(callback: () => void): void {
    if (this.#lifetime.alive) this.#loop.postTurn(this.#lifetime, "turn", callback);
  }
}
