import type { Clock } from "@octopii/interfaces";
import type { EventLoop } from "./event-loop.ts";

const perMillion = 1_000_000;

/**
 * The hardware clock of one machine. It can drift relative to the world's time, and its wall time
 * can be stepped. Its monotonic time never decreases.
 */
export class MachineClock {
  readonly #loop: EventLoop;
  readonly #wallStart: number;
  #rate = 1;
  #anchorUs = 0;
  #anchorMs = 0;
  #wallOffsetMs = 0;
  #isStopped = false;
  /** The monotonic time at the last `stop()`, and the elapsed time at the last `start()`. */
  #stoppedAtMs = 0;
  #startedAtMs = 0;

  /** @param wallStart - The wall time at the start of the simulation, in Unix milliseconds. */
  constructor(loop: EventLoop, wallStart: number) {
    this.#loop = loop;
    this.#wallStart = wallStart;
  }

  /** Returns the milliseconds that this clock has counted since the start of the simulation. */
  elapsed(): number {
    if (this.#rate === 1) return this.#anchorMs + (this.#loop.now - this.#anchorUs) / 1000;
    return this.#anchorMs + ((this.#loop.now - this.#anchorUs) / 1000) * this.#rate;
  }

  /** Like `elapsed()`, but excludes the time that the machine was suspended. */
  monotonic(): number {
    return this.#isStopped
      ? this.#stoppedAtMs
      : this.#stoppedAtMs + (this.elapsed() - this.#startedAtMs);
  }

  /** Stops monotonic time until {@link start} is called. */
  stop(): void {
    this.#stoppedAtMs = this.monotonic();
    this.#isStopped = true;
  }

  start(): void {
    if (this.#isStopped) this.#startedAtMs = this.elapsed();
    this.#isStopped = false;
  }

  wallTime(): number {
    return this.#wallStart + this.#wallOffsetMs + this.elapsed();
  }

  /**
   * Sets the drift: a positive value makes the clock run fast, and a negative value slow. Existing
   * timers are not rescheduled.
   * @param partsPerMillion - An integer from -900,000 to 10,000,000.
   */
  setRate(partsPerMillion: number): void {
    if (
      !Number.isInteger(partsPerMillion) ||
      partsPerMillion < -900_000 ||
      partsPerMillion > 10_000_000
    ) {
      throw new RangeError(
        `partsPerMillion must be an integer from -900000 to 10000000, but got ${partsPerMillion}.`,
      );
    }
    this.#anchorMs = this.elapsed();
    this.#anchorUs = this.#loop.now;
    this.#rate = 1 + partsPerMillion / perMillion;
  }

  /** Steps the wall time forwards or backwards. Monotonic time is unaffected. */
  stepWall(milliseconds: number): void {
    if (!Number.isFinite(milliseconds))
      throw new RangeError(`The wall clock step must be a finite number, but got ${milliseconds}.`);
    this.#wallOffsetMs += milliseconds;
  }

  /** Converts a delay on this clock to world microseconds, rounding up. */
  worldDelayUs(delayMs: number): number {
    return Math.ceil((delayMs * 1000) / this.#rate);
  }
}

/** A process's view of its machine's clock. Monotonic time is 0 when the process starts. */
export class ProcessClock implements Clock {
  readonly #machine: MachineClock;
  readonly #bootMs: number;
  #pausedMs = 0;
  #pausedAt: number | null = null;

  constructor(machine: MachineClock) {
    this.#machine = machine;
    this.#bootMs = machine.monotonic();
  }

  now(): number {
    return this.#machine.monotonic() - this.#bootMs;
  }

  wallTime(): number {
    return this.#machine.wallTime();
  }

  /** Callbacks take no simulated time, so the event loop is idle unless the process is paused. */
  idleTime(): number {
    return (this.#pausedAt ?? this.#machine.monotonic()) - this.#bootMs - this.#pausedMs;
  }

  setPaused(isPaused: boolean): void {
    const now = this.#machine.monotonic();
    this.#pausedMs += now - (this.#pausedAt ?? now);
    this.#pausedAt = isPaused ? now : null;
  }
}
