import { streamWindowBytes } from "../frames/frame-format.ts";

/** The most by which a window grows in one round trip. */
const maxGain = 4;
/** Enough round trips at that gain to reach the largest window. */
const maxHorizons = 4;
const maxDurationMs = 1_000;
/** With a shorter horizon, the round trip is below 10 ms, and ordinary growth takes little time. */
const minHorizonMs = 35;

/**
 * Estimates the window that a call needs, during its first round trips.
 *
 * A window that follows the bytes within the horizon grows by about half in each round trip, so on
 * a long link most transfers end before it is wide enough. While the window is the limit, its bytes
 * arrive in one burst, and the rate within that burst is the link's. A blocked event loop also
 * makes bytes arrive together, even from a slow link. The estimate is therefore capped, and it is
 * used only if a whole initial window was read soon after the call began, which a slow link cannot
 * do.
 */
export class FastStart {
  readonly #startedAt: number;
  #readBytes = 0;
  #lastArrivalAt = Number.NEGATIVE_INFINITY;
  #burst = { startedAt: 0, firstBytes: 0, bytes: 0 };

  constructor(now: number) {
    this.#startedAt = now;
  }

  /** Records a frame that is read `now`. Returns the wanted window, or 0 without an estimate. */
  add(bytes: number, arrivedAt: number, now: number, horizonMs: number): number {
    const durationMs = Math.min(maxDurationMs, maxHorizons * horizonMs);
    if (horizonMs < minHorizonMs || now - this.#startedAt > durationMs) return 0;
    if (arrivedAt - this.#lastArrivalAt > horizonMs / maxGain)
      this.#burst = { startedAt: arrivedAt, firstBytes: bytes, bytes: 0 };
    const burst = this.#burst;
    burst.bytes += bytes;
    this.#lastArrivalAt = arrivedAt;
    this.#readBytes += bytes;
    if (this.#readBytes < streamWindowBytes) return 0;
    // The first frame was on its way before the burst began. A slow reader lowers the rate too.
    const bytesPerMs = (burst.bytes - burst.firstBytes) / Math.max(1, now - burst.startedAt);
    return Math.floor(Math.min(maxGain * burst.bytes, bytesPerMs * horizonMs));
  }
}
