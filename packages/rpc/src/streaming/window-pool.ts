import { maxReceiveWindowBytes, ReceiveWindow } from "@octopii/common";
import type { Connection, Stream } from "@octopii/interfaces";
import type { Endpoint } from "../connection/endpoint.ts";

/** The methods of `ReceiveWindow`, whose private package no type declaration may import. */
interface TransportWindow {
  getHorizonStart(now: number): number;
  onChunk(bytes: number): void;
  expect(bytes: number): void;
}

/**
 * Sizes the receive windows of the calls on one RPC stream, by the rule of {@link ReceiveWindow}.
 *
 * Credit cannot be taken back, so a reader that pauses keeps its grown window. Growth therefore
 * comes from this pool, and counts against `maxMemoryBytes` from the time that it is granted. No
 * call waits for the pool: when it is empty, the others continue with their initial windows.
 */
export class WindowPool {
  /** The window of the transport's stream, which all calls share. */
  readonly transport: TransportWindow;
  readonly #endpoint: Endpoint;
  readonly #maxBytes: number;
  #grantedBytes = 0;
  #isClosed = false;

  constructor(endpoint: Endpoint, connection: Connection, stream: Stream) {
    this.#endpoint = endpoint;
    this.#maxBytes = Math.min(maxReceiveWindowBytes, endpoint.config.maxMemoryBytes / 8);
    this.transport = new ReceiveWindow(connection, stream, endpoint.clock, this.#maxBytes);
  }

  now(): number {
    return this.#endpoint.clock.now();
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

  /** Releases all growth, also that of calls whose readers have abandoned them. */
  close(): void {
    this.#isClosed = true;
    this.#endpoint.counters.memoryBytes -= this.#grantedBytes;
    this.#grantedBytes = 0;
  }
}
