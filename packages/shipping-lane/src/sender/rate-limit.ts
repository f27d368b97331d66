/** The burst allowed after a pause, and the longest gap between the writes of one transfer. */
const burstMs = 50;

/** A token bucket. */
export class RateLimit {
  /**
   * The largest write. Small writes keep bytes flowing, so a low rate does not look like a stall.
   */
  readonly maxWriteBytes: number;
  readonly #bytesPerSecond: number;
  /** The time at which the rate covers all bytes reserved so far. */
  #paidAt = Number.NEGATIVE_INFINITY;

  constructor(bytesPerSecond: number) {
    this.#bytesPerSecond = bytesPerSecond;
    this.maxWriteBytes = Math.ceil((bytesPerSecond * burstMs) / 1_000);
  }

  /** Reserves `bytes` and returns how many milliseconds to wait before sending them. */
  reserve(bytes: number, now: number): number {
    this.#paidAt = Math.max(this.#paidAt, now - burstMs) + (bytes / this.#bytesPerSecond) * 1_000;
    return this.#paidAt - now;
  }
}
