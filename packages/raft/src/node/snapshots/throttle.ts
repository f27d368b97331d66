import type { Clock, Scheduler } from "@octopii/interfaces";
import { yieldPeriodically } from "../async-iterables.js";

/** The burst allowed after a pause, in milliseconds of the rate. */
const burstMs = 100;

/**
 * A token bucket. It reads at most one chunk ahead and splits chunks so that data flows every
 * {@link burstMs} at any rate. Throttling therefore never looks like a stall.
 */
export class Throttle {
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #bytesPerSecond: number;
  readonly #pieceBytes: number;
  /** The time at which the rate covers all bytes emitted so far. */
  #paidAt = 0;

  /** @param bytesPerSecond - 0 for no limit. */
  constructor(clock: Clock, scheduler: Scheduler, bytesPerSecond: number) {
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#bytesPerSecond = bytesPerSecond;
    this.#pieceBytes =
      bytesPerSecond === 0
        ? Number.POSITIVE_INFINITY
        : Math.max(1, Math.floor((bytesPerSecond * burstMs) / 1_000));
  }

  /** Yields the bytes of `source` at the configured rate. Throws when `signal` is aborted. */
  async *limit(
    source: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
  ): AsyncGenerator<Uint8Array, void, void> {
    for await (const chunk of yieldPeriodically(source, {
      clock: this.#clock,
      scheduler: this.#scheduler,
    })) {
      for (let at = 0; at < chunk.length; at += this.#pieceBytes) {
        const piece =
          chunk.length <= this.#pieceBytes ? chunk : chunk.subarray(at, at + this.#pieceBytes);
        await this.#pass(piece.length, signal);
        yield piece;
      }
    }
  }

  async #pass(bytes: number, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    if (this.#bytesPerSecond === 0) return;
    const now = this.#clock.now();
    this.#paidAt = Math.max(this.#paidAt, now - burstMs) + (bytes / this.#bytesPerSecond) * 1_000;
    if (this.#paidAt > now) await this.#wait(this.#paidAt - now, signal);
  }

  #wait(delayMs: number, signal: AbortSignal): Promise<void> {
    return new Promise((resolve, reject) => {
      const aborted = (): void => {
        timer.cancel();
        reject(signal.reason);
      };
      const timer = this.#scheduler.setTimer(delayMs, () => {
        signal.removeEventListener("abort", aborted);
        resolve();
      });
      signal.addEventListener("abort", aborted, { once: true });
    });
  }
}
