import type { Endpoint } from "./endpoint.ts";
import type { FrameStream } from "./frame-stream.ts";

/** Payloads up to this size cost no more than rejecting them, so the budget admits them. */
export const smallPayloadBytes = 1_024;

/** The resources used by one connection across all its streams. */
export interface ConnectionLoad {
  calls: number;
  /** The payload bytes of running handlers. */
  bytes: number;
  /** The bytes counted against `maxMemoryBytes`. */
  memoryBytes: number;
  /** The part of `memoryBytes` that is in large messages of streams, waiting to be written. */
  messageBytes: number;
  streams: number;
}

/**
 * Counts the memory of one incoming stream against the endpoint's `maxMemoryBytes`.
 *
 * Limits per connection do not bound a server with many connections, so all streams share this
 * budget. It covers incomplete frames, the payloads of running handlers, and unsent responses. One
 * connection may use a quarter of it, which leaves room for the others. Beyond either limit,
 * `ServerStream` rejects requests and responses above `smallPayloadBytes`.
 *
 * The large messages that streams have queued are outside that quarter, so that many downloads do
 * not fail the other calls of their connection. `PullQueue` limits them.
 *
 * Peers that never complete a frame or never read could hold the whole budget forever. When it is
 * used up, `RpcServer.reclaimMemory` therefore resets the streams that have waited too long.
 */
export class StreamMemory {
  /** The memory in the stream's buffers at the last {@link update}. */
  bufferedBytes = 0;
  /** Since when the buffers have been waiting for the peer to read or to complete a frame. */
  waitingSince = 0;
  #messageBytes = 0;
  readonly #endpoint: Endpoint;
  readonly #load: ConnectionLoad;
  readonly #frames: FrameStream;

  constructor(endpoint: Endpoint, load: ConnectionLoad, frames: FrameStream) {
    this.#endpoint = endpoint;
    this.#load = load;
    this.#frames = frames;
  }

  /** Counts memory that a handler holds. A negative number releases it. */
  add(bytes: number): void {
    this.#load.memoryBytes += bytes;
    this.#endpoint.counters.memoryBytes += bytes;
  }

  /** Like {@link add}, for payloads, which also count against `maxInboundBytes`. */
  addPayload(bytes: number): void {
    this.#load.bytes += bytes;
    this.add(bytes);
  }

  /** Measures the stream's buffers again. */
  update(): void {
    const frames = this.#frames;
    const bytes = frames.open ? frames.writer.memoryBytes + frames.decoder.allocatedBytes : 0;
    this.#load.messageBytes += frames.writer.messageBytes - this.#messageBytes;
    this.#messageBytes = frames.writer.messageBytes;
    if (bytes === this.bufferedBytes) return;
    if (this.bufferedBytes === 0) this.waitingSince = this.#endpoint.clock.now();
    this.add(bytes - this.bufferedBytes);
    this.bufferedBytes = bytes;
  }

  /** Whether the endpoint and the connection are within their limits, apart from `ownBytes`. */
  hasRoom(ownBytes: number): boolean {
    const { config, counters } = this.#endpoint;
    return (
      counters.memoryBytes - ownBytes < config.maxMemoryBytes &&
      this.#load.memoryBytes - this.#load.messageBytes - ownBytes < config.maxMemoryBytes / 4
    );
  }
}
