import type { Connection, Stream } from "@octopii/interfaces";
import type { Endpoint } from "../connection/endpoint.ts";

/** The queueing delay that a grown window may add, unless a quarter of a round trip is more. */
const targetDelayMs = 25;
/**
 * A blocked event loop can inflate a measured round trip. With this limit, no window grows on a
 * link below 7 Mbit/s, whatever was measured.
 */
const maxHorizonMs = 300;
const roundTripIntervalMs = 100;
/** Below half of a transport's default `connectionWindowBytes`. */
const maxPoolBytes = 24 * 1024 * 1024;
/** A transport grants credit in steps, so its window must exceed the bytes in flight. */
const transportStepBytes = 256 * 1024;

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
      if (oldest.at >= since && this.#total - oldest.bytes < maxPoolBytes) break;
      arrivals.shift();
      this.#total -= oldest.bytes;
    }
    // One arrival says nothing about the rate: a large message may have taken seconds.
    return arrivals.length > 1 ? this.#total : 0;
  }
}

/**
 * Sizes the receive windows of one RPC stream: those of its calls, and that of the transport.
 *
 * A window should hold what the link delivers in a round trip. Any more only waits in a queue,
 * ahead of small calls and heartbeats. A window therefore follows the bytes that have arrived
 * within the horizon, which is the shortest round trip plus a small delay. While the window limits
 * a transfer, more than one window arrives in that time, so it grows. On a saturated link, the
 * result is the link's rate times the horizon, which on a slow one is below the initial window.
 *
 * Credit cannot be taken back, so a reader that pauses keeps its grown window. Growth therefore
 * comes from this pool, and counts against `maxMemoryBytes` from the time that it is granted. No
 * call waits for the pool: when it is empty, the others continue with their initial windows.
 */
export class WindowPool {
  readonly #endpoint: Endpoint;
  readonly #connection: Connection;
  readonly #stream: Stream;
  readonly #maxBytes: number;
  #grantedBytes = 0;
  #isClosed = false;
  readonly #chunks = new RecentBytes();
  #transportBytes = 0;
  #roundTripMs: number | null = null;
  #measuredAt = Number.NEGATIVE_INFINITY;

  constructor(endpoint: Endpoint, connection: Connection, stream: Stream) {
    this.#endpoint = endpoint;
    this.#connection = connection;
    this.#stream = stream;
    this.#maxBytes = Math.min(maxPoolBytes, endpoint.config.maxMemoryBytes / 8);
  }

  now(): number {
    return this.#endpoint.clock.now();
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

  /** Changes the growth of one call from `bytes` toward `wantedBytes`, and returns the result. */
  resize(bytes: number, wantedBytes: number): number {
    if (this.#isClosed) return Math.min(bytes, wantedBytes);
    const { config, counters } = this.#endpoint;
    // One call leaves half of the pool to the others, and all pools leave most of the budget.
    const freeBytes = Math.min(
      this.#maxBytes / 2 - bytes,
      this.#maxBytes - this.#grantedBytes,
      config.maxMemoryBytes / 4 - counters.memoryBytes,
    );
    const change = Math.min(wantedBytes - bytes, Math.max(0, Math.floor(freeBytes)));
    this.#grantedBytes += change;
    counters.memoryBytes += change;
    return bytes + change;
  }

  /** Adjusts the window of the transport, which all calls share, after a chunk was read. */
  onChunk(bytes: number): void {
    if (this.#stream.widenWindow === undefined) return;
    const now = this.now();
    const recent = this.#chunks.add(bytes, now, this.getHorizonStart(now));
    const wanted = recent + (recent >> 3) + Math.min(recent, transportStepBytes);
    // It shrinks by at most half in each round trip, so that a short delay costs little.
    const smoothed = Math.max(wanted, this.#transportBytes - (bytes >> 1));
    this.#transportBytes = Math.min(smoothed, Math.floor(this.#maxBytes));
    this.#stream.widenWindow(this.#transportBytes);
  }

  /** Releases all growth, also that of calls whose readers have abandoned them. */
  close(): void {
    this.#isClosed = true;
    this.#endpoint.counters.memoryBytes -= this.#grantedBytes;
    this.#grantedBytes = 0;
  }
}
