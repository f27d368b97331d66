import {
  aConnection,
  aNumber,
  checkArgument,
  checkOptions,
  integer,
  OptionValidator,
} from "@octopii/common";
import type { Connection } from "@octopii/interfaces";
import { type AsyncStream, asyncStream } from "./async-stream.js";
import { StreamError } from "./errors.js";

/** Options of {@link acceptStreams}. */
export interface AcceptStreamsOptions {
  /**
   * How many incoming streams may be queued for the iterator. Further ones are rejected. Default:
   * 64.
   */
  readonly maxWaiting?: number;
  /** The code with which rejected streams are reset, from 0 to 2^32-1. Default: 0. */
  readonly rejectionCode?: number;
}

/**
 * Iterates over the streams that the peer opens, in order, each wrapped by {@link asyncStream}. The
 * iteration ends when the connection closes. Leaving the loop rejects queued and future streams.
 *
 * Sets `connection.onStream`, so only one iterator can be active per connection.
 */
export function acceptStreams(
  connection: Connection,
  options: AcceptStreamsOptions = {},
): AsyncIterable<AsyncStream> {
  checkArgument("acceptStreams()", "connection", connection, aConnection);
  checkOptions("acceptStreams()", options, { maxWaiting: aNumber, rejectionCode: aNumber });
  const { maxWaiting = 64, rejectionCode = 0 } = options;
  new OptionValidator()
    .check(
      { maxWaiting, rejectionCode },
      { maxWaiting: integer(1), rejectionCode: integer(0, 2 ** 32 - 1) },
    )
    .throwIfInvalid("acceptStreams");
  return {
    [Symbol.asyncIterator]: () => new StreamAcceptor(connection, maxWaiting, rejectionCode),
  };
}

class StreamAcceptor implements AsyncIterator<AsyncStream, void, void> {
  readonly #connection: Connection;
  readonly #maxWaiting: number;
  readonly #rejectionCode: number;
  readonly #waiting: AsyncStream[] = [];
  #isClosed = false;
  readonly #waiters: (() => void)[] = [];

  constructor(connection: Connection, maxWaiting: number, rejectionCode: number) {
    if (connection.onStream !== null) {
      const message =
        "connection.onStream is already set. A connection can have only one owner of incoming streams.";
      throw new StreamError("OCTOPII_STREAM_BUSY", message, { details: { protocol: "" } });
    }
    this.#connection = connection;
    this.#maxWaiting = maxWaiting;
    this.#rejectionCode = rejectionCode;
    connection.onStream = (stream) => this.#enqueue(asyncStream(stream));
    void connection.closed.then(() => this.#end());
  }

  async next(): Promise<IteratorResult<AsyncStream, void>> {
    for (;;) {
      const stream = this.#waiting.shift();
      if (stream !== undefined) return { done: false, value: stream };
      if (this.#isClosed) return { done: true, value: undefined };
      await new Promise<void>((resolve) => this.#waiters.push(resolve));
    }
  }

  return(): Promise<IteratorResult<AsyncStream, void>> {
    // On a repeated call, onStream may already belong to another iterator.
    if (!this.#isClosed) this.#connection.onStream = null;
    for (const stream of this.#waiting.splice(0)) this.#reject(stream);
    this.#end();
    return Promise.resolve({ done: true, value: undefined });
  }

  #enqueue(stream: AsyncStream): void {
    if (this.#waiting.length >= this.#maxWaiting) return this.#reject(stream);
    this.#waiting.push(stream);
    this.#waiters.shift()?.();
  }

  #reject(stream: AsyncStream): void {
    stream.reset(this.#rejectionCode);
    stream.stop(this.#rejectionCode);
  }

  #end(): void {
    this.#isClosed = true;
    for (const wake of this.#waiters.splice(0)) wake();
  }
}
