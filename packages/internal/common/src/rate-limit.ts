/** The burst allowed after a pause, and the longest gap between the writes of a single transfer. */
const burstMs = 50;

/**
 * The key of a shipping lane's {@link RateLimit}s, which a node's files share. It is registered
 * globally, because each package bundles its own copy of this module.
 */
export const ratesKey: unique symbol = /* @__PURE__ */ Symbol.for("octopii.rates.v1");

/** A token bucket. All transfers that reserve their bytes in one share its rate. */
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

/** Returns the limits for an option in bytes per second, in which 0 means no limit. */
export const createRates = (bytesPerSecond: number): RateLimit[] =>
  bytesPerSecond === 0 ? [] : [new RateLimit(bytesPerSecond)];
