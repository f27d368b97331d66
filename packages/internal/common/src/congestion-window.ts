import type { Clock } from "@octopii/interfaces";
import { shareAcrossCopies } from "./share-across-copies.ts";

/** The queueing delay that transfers may add to a connection: a quarter of a default Raft tick. */
const targetDelayMs = 25;
/** The initial and smallest window. A link of 1 Mbit/s sends it in 130 ms. */
const minWindowBytes = 16 * 1024;
const maxWindowBytes = 16 * 1024 * 1024;
/** A queue also empties briefly after the window has shrunk, which must not make it double. */
const minQuietRounds = 4;
/** A transfer may always have this many bytes in flight. */
export const minFlightBytes = 1024;
/** The flow control window for the stream of a transfer, so that only this one limits it. */
export const transferWindowBytes: number = maxWindowBytes / 2;

/** One write, from the time it is sent until the receiver has read it. */
interface Flight {
  readonly bytes: number;
  readonly sentAt: number;
  /** Whether the window was at its minimum, so that transfers added almost no delay. */
  readonly isProbe: boolean;
}

/**
 * Limits the bytes that all transfers of one connection have in flight, so that they yield to other
 * traffic. Stream priorities cannot do that, because a heartbeat cannot overtake bytes that are
 * already in the kernel or in a router. The window therefore follows the queueing delay, as in
 * LEDBAT (RFC 6817): it shrinks when round trips exceed the shortest one by more than the target.
 */
class CongestionWindow {
  /** The number of transfers that share the window. */
  transfers = 0;
  #bytes = minWindowBytes;
  /** The rounds, each half a window of bytes, since even the fastest write of one was delayed. */
  #quietRounds = 0;
  #round = { bytes: 0, fastestMs: Number.POSITIVE_INFINITY };
  #baseRoundTripMs = Number.POSITIVE_INFINITY;

  /** The bytes that one transfer may have in flight. A stalled transfer holds only its share. */
  get shareBytes(): number {
    return Math.max(minFlightBytes, Math.floor(this.#bytes / this.transfers));
  }

  get isAtMinimum(): boolean {
    return this.#bytes === minWindowBytes;
  }

  /**
   * Adjusts the window after the receiver has read `flight`.
   * @param isLimited - Whether the transfer used its share meanwhile. Only then does a short delay
   *   justify a larger one.
   */
  update(flight: Flight, isLimited: boolean, now: number): void {
    const roundTripMs = now - flight.sentAt;
    // A long delay at the smallest window is a property of the path, such as a new route.
    const hasPathChanged = flight.isProbe && roundTripMs > this.#baseRoundTripMs + targetDelayMs;
    if (hasPathChanged || roundTripMs < this.#baseRoundTripMs) this.#baseRoundTripMs = roundTripMs;
    this.#recordRound(flight.bytes, roundTripMs);
    // Over one round trip, this scales the window to the size at which the delay meets the target.
    const gain = (this.#baseRoundTripMs + targetDelayMs) / roundTripMs - 1;
    // Without a standing queue it doubles instead, or a long link would take long to fill.
    const growth = this.#quietRounds < minQuietRounds ? Math.min(gain, 1) : 1;
    const change = flight.bytes * (gain < 0 ? Math.max(-0.5, gain) : isLimited ? growth : 0);
    this.#bytes = Math.max(minWindowBytes, Math.min(this.#bytes + change, maxWindowBytes));
  }

  #recordRound(bytes: number, roundTripMs: number): void {
    const round = this.#round;
    round.bytes += bytes;
    round.fastestMs = Math.min(round.fastestMs, roundTripMs);
    if (round.bytes < this.#bytes / 2) return;
    const hasQueue = round.fastestMs > this.#baseRoundTripMs + targetDelayMs / 2;
    this.#quietRounds = hasQueue ? 0 : this.#quietRounds + 1;
    this.#round = { bytes: 0, fastestMs: Number.POSITIVE_INFINITY };
  }
}

const windows = /* @__PURE__ */ shareAcrossCopies(
  "congestionWindows.v1",
  () => new WeakMap<object, CongestionWindow>(),
);

/** One transfer's share of the congestion window of its connection. */
export class TransferWindow {
  readonly #window: CongestionWindow;
  readonly #clock: Clock;
  readonly #flights: Flight[] = [];
  /** The bytes written so far, and the total of those in {@link #flights}. */
  #written = 0;
  #inFlight = 0;
  /** The bytes that had been written when half of the share was last in flight. */
  #limitedUpTo = 0;

  /** Call {@link close} when the transfer ends. */
  constructor(connection: object, clock: Clock) {
    this.#window = windows.get(connection) ?? new CongestionWindow();
    this.#clock = clock;
    windows.set(connection, this.#window);
    this.#window.transfers += 1;
  }

  /** Whether the next write must wait for {@link confirm}. */
  get isFull(): boolean {
    return this.#inFlight >= this.#window.shareBytes;
  }

  /** Returns how many of `bytes` to write at once. */
  getWriteBytes(bytes: number): number {
    const { shareBytes } = this.#window;
    if (bytes <= Math.min(shareBytes, minWindowBytes)) return bytes;
    // The time to send a write counts as delay, so it must be a small part of a large share.
    return Math.min(bytes, Math.max(shareBytes >> 3, Math.min(shareBytes, minWindowBytes) >> 1));
  }

  /** Records a write. */
  add(bytes: number): void {
    this.#written += bytes;
    this.#inFlight += bytes;
    if (this.#inFlight >= this.#window.shareBytes >> 1) this.#limitedUpTo = this.#written;
    this.#flights.push({ bytes, sentAt: this.#clock.now(), isProbe: this.#window.isAtMinimum });
  }

  /** Records that the receiver has read the first `bytes` bytes; by default, one more write. */
  confirm(bytes: number = this.#written - this.#inFlight + (this.#flights[0]?.bytes ?? 0)): void {
    const now = this.#clock.now();
    for (let flight = this.#flights[0]; flight !== undefined; flight = this.#flights[0]) {
      if (this.#written - this.#inFlight + flight.bytes > bytes) break;
      this.#flights.shift();
      this.#inFlight -= flight.bytes;
      this.#window.update(flight, this.#written - this.#inFlight <= this.#limitedUpTo, now);
    }
  }

  close(): void {
    this.#window.transfers -= 1;
  }
}
