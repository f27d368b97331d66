import { minFlightBytes } from "../protocol/frame-format.js";

/** The queueing delay that transfers may add to a connection: a quarter of a default Raft tick. */
const targetDelayMs = 25;
/** The initial and smallest window. A link of 1 Mbit/s sends it in 130 ms. */
const minWindowBytes = 16 * 1024;
const maxWindowBytes = 16 * 1024 * 1024;

/** One write, from the time it is sent until the receiver has read it. */
export interface Flight {
  readonly bytes: number;
  readonly sentAt: number;
  /** Whether the window was at its minimum, so that transfers added almost no delay. */
  readonly isProbe: boolean;
  /**
   * Whether the transfer was using its share. Only then does a short delay justify a larger one.
   */
  readonly isWindowLimited: boolean;
}

/**
 * Limits the bytes that all transfers of one connection have in flight, so that they yield to other
 * traffic. Stream priorities cannot do that, because a heartbeat cannot overtake bytes that are
 * already in the kernel or in a router. The window therefore follows the queueing delay, as in
 * LEDBAT (RFC 6817): it shrinks when round trips exceed the shortest one by more than the target.
 */
export class CongestionWindow {
  /** The number of transfers that share the window. */
  transfers = 0;
  #bytes = minWindowBytes;
  #baseRoundTripMs = Number.POSITIVE_INFINITY;

  /** The bytes that one transfer may have in flight. A stalled transfer holds only its share. */
  get shareBytes(): number {
    return Math.max(minFlightBytes, Math.floor(this.#bytes / this.transfers));
  }

  get isAtMinimum(): boolean {
    return this.#bytes === minWindowBytes;
  }

  /** Adjusts the window after the receiver has read `flight`. */
  update(flight: Flight, now: number): void {
    const roundTripMs = now - flight.sentAt;
    // A long delay at the smallest window is a property of the path, such as a new route.
    const hasPathChanged = flight.isProbe && roundTripMs > this.#baseRoundTripMs + targetDelayMs;
    if (hasPathChanged || roundTripMs < this.#baseRoundTripMs) this.#baseRoundTripMs = roundTripMs;
    // Over one round trip, this scales the window to the size at which the delay meets the target.
    const gain = (this.#baseRoundTripMs + targetDelayMs) / roundTripMs - 1;
    const change = flight.bytes * Math.max(-0.5, Math.min(gain, flight.isWindowLimited ? 1 : 0));
    this.#bytes = Math.max(minWindowBytes, Math.min(this.#bytes + change, maxWindowBytes));
  }
}
