import type { Clock } from "@octopii/interfaces";

/** The weight of a new sample, as in RFC 9002 §5.3. */
const gain = 1 / 8;

/** Estimates the round-trip time from pings. */
export class RoundTripEstimator {
  /** Null before the first sample. */
  smoothedMs: number | null = null;
  readonly #clock: Clock | null;

  constructor(clock: Clock | null) {
    this.#clock = clock;
  }

  /** Returns the timestamp to send in a ping. */
  getTimestamp(): number | null {
    return this.#clock?.now() ?? null;
  }

  /** @param sentAt - The timestamp that the pong echoed. */
  addSample(sentAt: number | null): void {
    if (this.#clock === null || sentAt === null) return;
    const sample = Math.max(0, this.#clock.now() - sentAt);
    this.smoothedMs =
      this.smoothedMs === null ? sample : this.smoothedMs + (sample - this.smoothedMs) * gain;
  }
}
