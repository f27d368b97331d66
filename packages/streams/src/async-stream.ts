import { aSignal, aStream, checkArgument, checkOptions, type Rules } from "@octopii/common";
import type { Stream, StreamClose } from "@octopii/interfaces";
import { StreamError, toStreamError } from "./errors.js";
import { Waiter } from "./waiter.js";

const waitRules: Rules<WaitOptions> = { signal: aSignal };

/** Options of {@link AsyncStream.read} and {@link AsyncStream.write}. */
export interface WaitOptions {
  /**
   * Aborts the call, which rejects with the signal's reason. The stream stays usable and no data is
   * lost.
   */
  readonly signal?: AbortSignal;
}

/** A stream with a promise API. Created by {@link asyncStream}. */
export interface AsyncStream extends AsyncIterable<Uint8Array> {
  /** The protocol name that the stream was opened with. */
  readonly protocol: string;
  /**
   * Resolves with the next chunk, which the caller owns, or with null at the end of the stream.
   *
   * @throws {StreamError} `RESET`, `CONNECTION_CLOSED` or `CLOSED_LOCALLY`, on this and every later
   *   read. `BUSY` if another read is pending.
   */
  read(options?: WaitOptions): Promise<Uint8Array | null>;
  /**
   * Waits for room in the send buffer and queues the bytes, in call order. Do not modify them after
   * the call. If the signal aborts first, they are not sent. Resolving does not mean that the peer
   * has received them.
   *
   * @throws {StreamError} `STOPPED`, `CONNECTION_CLOSED`, or `CLOSED_LOCALLY` after `end()` or
   *   `reset()`.
   */
  write(bytes: Uint8Array, options?: WaitOptions): Promise<void>;
  /** Ends the sending side after all earlier writes. */
  end(): void;
  /**
   * Aborts the sending side with `code` (0 to 2^32-1). Pending writes reject with `CLOSED_LOCALLY`,
   * and queued bytes may be dropped.
   */
  reset(code: number): void;
  /**
   * Aborts the receiving side with `code` (0 to 2^32-1). A pending read rejects with
   * `CLOSED_LOCALLY`.
   */
  stop(code: number): void;
  /** Resolves when both directions are finished. Never rejects. */
  readonly closed: Promise<StreamClose>;
  /** Iterates over {@link read}. Leaving the loop early calls `stop(0)`. */
  [Symbol.asyncIterator](): AsyncIterator<Uint8Array, void, void>;
}

/**
 * Wraps a transport stream in a promise API. The wrapper takes over the stream's callbacks, so do
 * not use `stream` directly afterwards. Call this in the same event loop turn in which you receive
 * the stream. The wrapper buffers no data, so the transport's limits and back-pressure apply
 * unchanged.
 */
export function asyncStream(stream: Stream): AsyncStream {
  checkArgument("asyncStream()", "stream", stream, aStream);
  return new StreamView(stream);
}

interface PendingWrite {
  /** Null for a queued `end()`. */
  readonly bytes: Uint8Array | null;
  readonly waiter: Waiter<void> | null;
}

class StreamView implements AsyncStream {
  readonly protocol: string;
  readonly closed: Promise<StreamClose>;
  readonly #stream: Stream;
  #reader: Waiter<Uint8Array | null> | null = null;
  readonly #writers: PendingWrite[] = [];
  #isFull = false;
  #isEnding = false;
  /** Once set, later reads or writes reject with this error. */
  #readFailure: StreamError | null = null;
  #writeFailure: StreamError | null = null;
  #closedBy: StreamClose | null = null;
  #resolveClosed: (close: StreamClose) => void = () => undefined;

  constructor(stream: Stream) {
    this.protocol = stream.protocol;
    this.#stream = stream;
    this.closed = new Promise((resolve) => {
      this.#resolveClosed = resolve;
    });
    stream.onReadable = () => this.#readable();
    stream.onDrain = () => {
      this.#isFull = false;
      this.#flush();
    };
    stream.onClose = (close) => this.#close(close);
  }

  async read(options: WaitOptions = {}): Promise<Uint8Array | null> {
    checkOptions("read()", options, waitRules);
    options.signal?.throwIfAborted();
    if (this.#reader !== null) {
      throw new StreamError(
        "OCTOPII_STREAM_BUSY",
        `Stream '${this.protocol}' already has a pending read. Await it before reading again.`,
        {
          details: {
            protocol: this.protocol,
          },
        },
      );
    }
    const next = this.#next();
    if (next !== undefined) return next;
    const reader = new Waiter<Uint8Array | null>(options.signal, () => {
      this.#reader = null;
    });
    this.#reader = reader;
    return reader.promise;
  }

  async write(bytes: Uint8Array, options: WaitOptions = {}): Promise<void> {
    checkOptions("write()", options, waitRules);
    options.signal?.throwIfAborted();
    if (!(bytes instanceof Uint8Array)) throw new TypeError("write() requires a Uint8Array.");
    if (this.#writeFailure !== null) throw this.#writeFailure;
    if (this.#isEnding) throw this.#createLocalError("was ended locally");
    if (this.#writers.length === 0 && !this.#isFull) return this.#write(bytes);
    const waiter = new Waiter<void>(options.signal, () => {
      this.#writers.splice(this.#writers.indexOf(writing), 1);
      // A queued end() may have been waiting only for this write.
      this.#flush();
    });
    const writing: PendingWrite = { bytes, waiter };
    this.#writers.push(writing);
    return waiter.promise;
  }

  end(): void {
    if (this.#isEnding) return;
    this.#isEnding = true;
    this.#writers.push({ bytes: null, waiter: null });
    this.#flush();
  }

  reset(code: number): void {
    this.#stream.reset(code);
    this.#isEnding = true;
    this.#failWriters(this.#createLocalError(`was reset locally with code ${code}`, code));
  }

  stop(code: number): void {
    this.#stream.stop(code);
    if (this.#stream.ended) return;
    this.#failReader(this.#createLocalError(`was stopped locally with code ${code}`, code));
  }

  [Symbol.asyncIterator](): AsyncIterator<Uint8Array, void, void> {
    return {
      next: async () => {
        const value = await this.read();
        return value === null ? { done: true, value: undefined } : { done: false, value };
      },
      return: () => {
        this.stop(0);
        return Promise.resolve({ done: true, value: undefined });
      },
    };
  }

  /** Returns the result of a read, or undefined if the read must wait. */
  #next(): Uint8Array | null | undefined {
    const bytes = this.#stream.read();
    if (bytes !== null) return bytes;
    if (this.#stream.ended) return null;
    const { resetCode } = this.#stream;
    if (resetCode !== null)
      this.#readFailure ??= toStreamError(this.protocol, { by: "reset", code: resetCode });
    const closedBy = this.#closedBy?.error ?? null;
    if (closedBy !== null) this.#readFailure ??= this.#createConnectionError(closedBy);
    if (this.#readFailure !== null) throw this.#readFailure;
    // A write-only stream that closed normally reads as ended.
    return this.#closedBy === null ? undefined : null;
  }

  #readable(): void {
    const reader = this.#reader;
    if (reader === null) return;
    try {
      const next = this.#next();
      if (next === undefined) return;
      this.#reader = null;
      reader.resolve(next);
    } catch (error) {
      this.#reader = null;
      reader.reject(error);
    }
  }

  #write(bytes: Uint8Array): void {
    if (this.#writeFailure !== null) throw this.#writeFailure;
    try {
      this.#isFull = !this.#stream.write(bytes);
    } catch (error) {
      this.#writeFailure = this.#toWriteError(error);
      throw this.#writeFailure;
    }
  }

  /** Passes queued writes to the stream while it has room. After a failure, rejects all of them. */
  #flush(): void {
    while (this.#writers.length > 0) {
      const first = this.#writers[0] as PendingWrite;
      if (first.bytes !== null && this.#isFull && this.#writeFailure === null) return;
      this.#writers.shift();
      if (first.bytes === null) this.#stream.end();
      else this.#settle(first.bytes, first.waiter);
    }
  }

  #settle(bytes: Uint8Array, waiter: Waiter<void> | null): void {
    try {
      this.#write(bytes);
      waiter?.resolve();
    } catch (error) {
      waiter?.reject(error);
    }
  }

  #failReader(failure: StreamError): void {
    this.#readFailure ??= failure;
    const reader = this.#reader;
    this.#reader = null;
    reader?.reject(this.#readFailure);
  }

  #failWriters(failure: StreamError): void {
    this.#writeFailure ??= failure;
    this.#flush();
  }

  #close(close: StreamClose): void {
    this.#closedBy = close;
    // Deliver any data that arrived before the close.
    this.#readable();
    // Let each pending write fail in the transport, because the two directions can fail for
    // different reasons.
    this.#isFull = false;
    this.#flush();
    this.#resolveClosed(close);
  }

  /**
   * Creates the read error for a stream that closed without a reset or local stop, which means that
   * its connection closed.
   */
  #createConnectionError({ by, code }: NonNullable<StreamClose["error"]>): StreamError {
    return toStreamError(this.protocol, { by: "connection", code: by === "connection" ? code : 0 });
  }

  /**
   * Converts an error from `Stream.write()`. A reset is ignored here because it concerns the
   * receiving side.
   */
  #toWriteError(cause: unknown): StreamError {
    const { details } = cause as { readonly details?: { readonly error?: StreamClose["error"] } };
    const error = details?.error ?? this.#closedBy?.error ?? null;
    if (error !== null && error.by !== "reset") return toStreamError(this.protocol, error, cause);
    const message = `Stream '${this.protocol}' is not writable: it was ended or is read-only.`;
    return new StreamError("OCTOPII_STREAM_CLOSED_LOCALLY", message, {
      details: { protocol: this.protocol },
      cause,
    });
  }

  #createLocalError(what: string, streamCode?: number): StreamError {
    const details = { protocol: this.protocol, ...(streamCode !== undefined && { streamCode }) };
    return new StreamError("OCTOPII_STREAM_CLOSED_LOCALLY", `Stream '${this.protocol}' ${what}.`, {
      details,
    });
  }
}
