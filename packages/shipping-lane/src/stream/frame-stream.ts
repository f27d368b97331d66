import { FrameReader, minFlightBytes, readChunk, writeChunk } from "@octopii/common";
import type { Scheduler, Stream, StreamClose } from "@octopii/interfaces";
import { LaneError } from "../errors.ts";
import { encodeCount } from "../protocol/frames.ts";

/** Enough for a final frame and the `receipt` and `ack` frames before it. */
const maxEagerReads = 8;

/**
 * Reads and writes frames with back-pressure in both directions. Unread bytes stay in the stream's
 * flow control window, and a writer waits for buffer space. Buffers at most one frame and a few
 * stream reads. Supports one reader and one writer concurrently.
 */
export class FrameStream {
  /** Called whenever bytes are sent or received. */
  onProgress: (() => void) | null = null;
  /** Called if the stream closes before it is released. */
  onClosed: ((reason: LaneError) => void) | null = null;
  /** The bytes read from the stream so far. */
  bytesRead = 0;
  readonly #stream: Stream;
  readonly #reader: FrameReader;
  readonly #createCloseError: (close: StreamClose["error"]) => LaneError;
  /** The bytes that `onReadable` has read ahead, and that `next()` has not parsed yet. */
  readonly #rest: Uint8Array[] = [];
  #failure: { readonly reason: unknown } | null = null;
  /** Set when the stream closes. Unlike `#failure`, it lets `next()` return the buffered frames. */
  #closure: { readonly reason: unknown } | null = null;
  /** Whether a write failed because the peer stopped reading. */
  #isStopped = false;
  /** The result of the last write. Becomes true again when the stream drains. */
  #hasRoom = true;
  #isReleased = false;
  #wakeReader: (() => void) | null = null;
  #wakeWriter: (() => void) | null = null;

  /**
   * @param createCloseError - Creates the error that pending operations reject with when the stream
   *   closes.
   */
  constructor(
    stream: Stream,
    maxFrameBytes: number,
    createCloseError: (close: StreamClose["error"]) => LaneError,
  ) {
    this.#stream = stream;
    this.#reader = new FrameReader(maxFrameBytes, { minFrameBytes: 1 });
    this.#createCloseError = createCloseError;
    stream.onReadable = () => {
      if (this.#wakeReader === null) return;
      // Read immediately. By the time the reader resumes, the connection may have closed and
      // discarded the peer's last frame.
      for (let count = 0; count < maxEagerReads; count += 1) {
        const bytes = this.#read();
        if (bytes === null) break;
        this.#rest.push(bytes);
      }
      this.#wakeReader();
    };
    stream.onDrain = () => {
      this.#hasRoom = true;
      this.onProgress?.();
      this.#wakeWriter?.();
    };
    stream.onClose = ({ error }) => {
      const reason = createCloseError(error);
      this.#closure = { reason };
      this.onClosed?.(reason);
      this.#wakeReader?.();
      this.#wakeWriter?.();
    };
  }

  /** The size limit of the next frame. */
  set maxFrameBytes(bytes: number) {
    this.#reader.maxFrameBytes = bytes;
  }

  /** Whether the frame that {@link next} has just returned has a buffer of its own. */
  get isFrameOwned(): boolean {
    return this.#reader.isFrameOwned;
  }

  /**
   * Returns the next frame, or null once the peer has ended its sending side.
   * @throws the reason passed to {@link fail}, or the error of a closed stream.
   */
  async next(): Promise<Uint8Array | null> {
    for (;;) {
      if (this.#failure !== null) throw this.#failure.reason;
      if (this.#reader.next()) return this.#reader.frame;
      if (this.#reader.invalidLength !== null) {
        const message = `Invalid frame length ${this.#reader.invalidLength}: expected 1 to ${this.#reader.maxFrameBytes} bytes.`;
        throw new LaneError("OCTOPII_LANE_PROTOCOL", message);
      }
      const bytes = this.#rest.shift() ?? this.#read();
      if (bytes !== null) this.#reader.push(bytes);
      else if (this.#stream.ended) return null;
      else if (this.#closure !== null) throw this.#closure.reason;
      else if (this.#stream.resetCode !== null)
        throw this.#createCloseError({ by: "reset", code: this.#stream.resetCode });
      else await this.#waitForData();
    }
  }

  /**
   * Writes the parts of a frame and resolves once there is space for the next one. The stream takes
   * ownership of the parts.
   * @returns false if the peer has stopped reading. {@link next} then reports the reason.
   */
  async write(parts: readonly Uint8Array[]): Promise<boolean> {
    if (!this.#put(parts)) return this.#isStopped ? false : this.#waitForDrain();
    return true;
  }

  /** Writes a frame if there is buffer space, and returns whether it did. */
  tryWrite(frame: Uint8Array): boolean {
    if (!this.#hasRoom || this.#isStopped || this.#failure !== null) return false;
    this.#put([frame]);
    return true;
  }

  /** Rejects all pending and future operations with `reason`. The first reason wins. */
  fail(reason: unknown): void {
    this.#failure ??= { reason };
    this.#wakeReader?.();
    this.#wakeWriter?.();
  }

  /**
   * Releases the stream: ends it normally, or resets it if `code` is given. Only the first call of
   * this method or {@link finish} has an effect.
   */
  release(code: number | null): void {
    if (!this.#detach()) return;
    if (code === null) this.#stream.end();
    else this.#stream.reset(code);
    this.#stream.stop(code ?? 0);
  }

  /**
   * Writes a final frame, ends the sending side, stops the receiving side with `code`, and releases
   * the stream.
   */
  finish(frame: Uint8Array, code: number): void {
    if (!this.#detach()) return;
    this.#put([frame]);
    this.#stream.end();
    this.#stream.stop(code);
  }

  /** Ends the sending side after the queued bytes. */
  end(): void {
    this.#stream.end();
  }

  #detach(): boolean {
    if (this.#isReleased) return false;
    this.#isReleased = true;
    this.fail(this.#createCloseError(null));
    this.onProgress = null;
    this.onClosed = null;
    this.#stream.onReadable = null;
    this.#stream.onDrain = null;
    this.#stream.onClose = null;
    return true;
  }

  #read(): Uint8Array | null {
    const bytes = readChunk(this.#stream);
    if (bytes === null) return null;
    this.bytesRead += bytes.length;
    this.onProgress?.();
    return bytes;
  }

  /** Returns false if the send buffer is full or the peer has stopped reading. */
  #put(parts: readonly Uint8Array[]): boolean {
    try {
      for (const part of parts) this.#hasRoom = writeChunk(this.#stream, part);
    } catch {
      this.#isStopped = true;
      return false;
    }
    this.onProgress?.();
    return this.#hasRoom;
  }

  #waitForData(): Promise<void> {
    return new Promise((resolve) => {
      this.#wakeReader = () => {
        this.#wakeReader = null;
        resolve();
      };
    });
  }

  async #waitForDrain(): Promise<boolean> {
    await new Promise<void>((resolve) => {
      if (this.#failure !== null || this.#closure !== null) return resolve();
      this.#wakeWriter = () => {
        this.#wakeWriter = null;
        resolve();
      };
    });
    if (this.#failure !== null) throw this.#failure.reason;
    return this.#closure === null;
  }
}

/** Reports the bytes read to the sender's congestion window, at most once per event loop turn. */
export class ReceiptSender {
  readonly #frames: FrameStream;
  readonly #scheduler: Scheduler;
  #reported = 0;
  #isScheduled = false;

  constructor(frames: FrameStream, scheduler: Scheduler) {
    this.#frames = frames;
    this.#scheduler = scheduler;
  }

  /** Call this after a read, and when the stream has buffer space again. */
  schedule(): void {
    if (this.#isScheduled || this.#frames.bytesRead === this.#reported) return;
    // A small transfer needs no receipts.
    if (this.#frames.bytesRead < minFlightBytes) return;
    this.#isScheduled = true;
    this.#scheduler.nextTurn(() => {
      const { bytesRead } = this.#frames;
      if (this.#frames.tryWrite(encodeCount("receipt", bytesRead))) this.#reported = bytesRead;
      this.#isScheduled = false;
    });
  }
}

/** Writes a receipt for 0 bytes to a stream that is not being read yet, if its buffer has room. */
export function sendEmptyReceipt(stream: Stream): void {
  // `onDrain` is set only while the send buffer is full.
  if (stream.onDrain !== null) return;
  try {
    if (stream.write(encodeCount("receipt", 0))) return;
    stream.onDrain = () => {
      stream.onDrain = null;
    };
  } catch {
    // The sender has stopped reading, so it no longer waits.
  }
}
