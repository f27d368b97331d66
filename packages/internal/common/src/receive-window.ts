import type { Clock, Connection, Stream } from "@octopii/interfaces";

/** The queueing delay that a grown window may add, unless a quarter of a round trip is more. */
const targetDelayMs = 25;
/**
 * A blocked event loop can inflate a measured round trip. With this limit, no window grows on a
 * link below 7 Mbit/s, whatever was measured.
 */
const maxHorizonMs = 300;
const roundTripIntervalMs = 100;
/** Below half of a transport's default `connectionWindowBytes`. */
export const maxReceiveWindowBytes: number = 24 * 1024 * 1024;
/** A transport grants credit in steps, so its window must exceed the bytes in flight. */
const transportStepBytes = 256 * 1024;
/** Smaller chunks cannot fill a window, so small messages skip the cost of timing them. */
const minTimedChunkBytes = 1_024;

/** Sums the bytes that have arrived within a period of time. */
export class RecentBytes {
  readonly #arrivals: { readonly bytes: number; readonly at: number }[] = [];
  #total = 0;

  /** Records an arrival, and returns the total of those at or after `since`. */
  add(bytes: number, at: number, since: number): number {
    const arrivals = this.#arrivals;
    arrivals.push({ bytes, at });
    this.#total += bytes;
    for (let oldest = arrivals[0]; oldest !== undefined; oldest = arrivals[0]) {
      if (oldest.at >= since && this.#total - oldest.bytes < maxReceiveWindowBytes) break;
      arrivals.shift();
      this.#total -= oldest.bytes;
    }
    // One arrival says nothing about the rate: a large message may have taken seconds.
    return arrivals.length > 1 ? this.#total : 0;
  }
}

/**
 * Sizes the flow control window of an incoming stream, which carries at most one window in each
 * round trip.
 *
 * A window should hold what the link delivers in a round trip. Any more only waits in a queue,
 * ahead of small calls and heartbeats. A window therefore follows the bytes that have arrived
 * within the horizon, which is the shortest round trip plus a small delay. While the window limits
 * a transfer, more than one window arrives in that time, so it grows. On a saturated link, the
 * result is the link's rate times the horizon, which on a slow one is below the initial window.
 */
export class ReceiveWindow {
  readonly #connection: Connection;
  readonly #stream: Stream;
  readonly #clock: Clock;
  readonly #maxBytes: number;
  readonly #chunks = new RecentBytes();
  #bytes = 0;
  #roundTripMs: number | null = null;
  #measuredAt = Number.NEGATIVE_INFINITY;

  constructor(connection: Connection, stream: Stream, clock: Clock, maxBytes: number) {
    this.#connection = connection;
    this.#stream = stream;
    this.#clock = clock;
    this.#maxBytes = Math.floor(maxBytes);
  }

  /** Returns the time at which the horizon begins. */
  getHorizonStart(now: number): number {
    if (now - this.#measuredAt >= roundTripIntervalMs) {
      // A transfer delays the transport's pings, so only the lowest value describes the path.
      const { roundTripMs } = this.#connection.stats();
      if (roundTripMs !== null)
        this.#roundTripMs = Math.min(roundTripMs, this.#roundTripMs ?? roundTripMs);
      this.#measuredAt = now;
    }
    const roundTripMs = this.#roundTripMs ?? 0;
    return now - Math.min(maxHorizonMs, roundTripMs + Math.max(targetDelayMs, roundTripMs / 4));
  }

  /** Adjusts the window after a chunk was read. */
  onChunk(bytes: number): void {
    if (bytes < minTimedChunkBytes || this.#stream.widenWindow === undefined) return;
    const now = this.#clock.now();
    const recent = this.#chunks.add(bytes, now, this.getHorizonStart(now));
    // It shrinks by at most half in each round trip, so that a short delay costs little.
    this.#bytes -= bytes >> 1;
    this.expect(recent);
  }

  /** Widens the window, if that is needed to have `bytes` in flight. */
  expect(bytes: number): void {
    const wanted = bytes + (bytes >> 3) + Math.min(bytes, transportStepBytes);
    this.#bytes = Math.min(Math.max(wanted, this.#bytes), this.#maxBytes);
    this.#stream.widenWindow?.(this.#bytes);
  }
}
