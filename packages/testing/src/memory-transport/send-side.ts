import { types } from "node:util";
import { TransportError } from "@octopii/common";
import type { StreamClose } from "@octopii/interfaces";
import { Slab } from "../slab.js";

/** The hard limit on data written after `write()` returned false, in send buffers. */
const maxOverrunBuffers = 16;
const slabBytes = 4096;

/**
 * `ending`: the owner called `end()`. `sent`: the end was sent. `finished`: the peer acknowledged
 * the end. `reset`: this side aborted. `stopped`: the peer aborted. `lost`: the connection closed.
 */
export type SendState = "open" | "ending" | "sent" | "finished" | "reset" | "stopped" | "lost";

/** The sending side of a stream: its buffer and its flow control limit. */
export class SendSide {
  state: SendState;
  /** True if `write()` returned false and the owner is waiting for `onDrain`. */
  wantsDrain = false;
  /** The cause of the abort, or null if this side was not aborted. */
  abortError: StreamClose["error"] = null;
  /** The number of bytes written but not yet sent. */
  buffered = 0;
  #sent = 0;
  #limit: number;
  #overrun = 0;
  readonly #bufferBytes: number;
  readonly #queue: Uint8Array[] = [];
  #headOffset = 0;
  /** Per stream, so that a chunk's `byteOffset` does not depend on other simulations. */
  readonly #slab = new Slab(slabBytes);

  constructor(exists: boolean, windowBytes: number, bufferBytes: number) {
    this.state = exists ? "open" : "finished";
    this.#limit = windowBytes;
    this.#bufferBytes = bufferBytes;
  }

  /** True if nothing remains to be sent or acknowledged. */
  get isDone(): boolean {
    return (
      this.state === "finished" ||
      this.state === "reset" ||
      this.state === "stopped" ||
      this.state === "lost"
    );
  }

  /** The number of buffered bytes that the stream's flow control limit allows to be sent. */
  get sendable(): number {
    return Math.min(this.buffered, this.#limit - this.#sent);
  }

  /** True if the end of the stream is ready to be sent. */
  get endDue(): boolean {
    return this.state === "ending" && this.buffered === 0;
  }

  push(bytes: Uint8Array): boolean {
    checkBytes(bytes);
    this.#checkWritable();
    if (bytes.length > 0) {
      if (this.wantsDrain) this.#countOverrun(bytes.length);
      this.#queue.push(bytes);
      this.buffered += bytes.length;
    }
    if (this.buffered < this.#bufferBytes) return true;
    this.wantsDrain = true;
    return false;
  }

  /**
   * Dequeues up to `maxBytes`. Returns a copy, so that the reader never shares the writer's memory.
   */
  take(maxBytes: number): Uint8Array {
    const length = Math.min(maxBytes, this.sendable);
    const taken = this.#slab.allocate(length);
    let filled = 0;
    while (filled < length) {
      const head = this.#queue[0] as Uint8Array;
      const isWhole = this.#headOffset === 0 && head.length <= length - filled;
      const part = isWhole
        ? head
        : head.subarray(this.#headOffset, this.#headOffset + length - filled);
      taken.set(part, filled);
      filled += part.length;
      this.#headOffset += part.length;
      if (this.#headOffset < head.length) break;
      this.#queue.shift();
      this.#headOffset = 0;
    }
    this.buffered -= length;
    this.#sent += length;
    return taken;
  }

  /** Returns true, once, when `onDrain` should be called. */
  drained(): boolean {
    if (!this.wantsDrain || this.state !== "open" || this.buffered * 2 > this.#bufferBytes)
      return false;
    this.wantsDrain = false;
    this.#overrun = 0;
    return true;
  }

  grow(limit: number): void {
    this.#limit = Math.max(this.#limit, limit);
  }

  /** Aborts this side and discards unsent data. */
  abort(state: "reset" | "stopped" | "lost", error: NonNullable<StreamClose["error"]>): void {
    this.state = state;
    this.abortError = error;
    this.#queue.length = 0;
    this.#headOffset = 0;
    this.buffered = 0;
  }

  #checkWritable(): void {
    if (this.state === "open") return;
    const details = { error: this.abortError };
    if (this.state === "lost") {
      throw new TransportError(
        "OCTOPII_TRANSPORT_CLOSED",
        "Cannot write to the stream because its connection is closed. Open a new connection.",
        { details },
      );
    }
    const why =
      this.state === "stopped"
        ? "the peer stopped reading"
        : "it was ended or reset, or is receive-only";
    throw new TransportError("OCTOPII_TRANSPORT_CLOSED", `Cannot write to the stream: ${why}.`, {
      details,
    });
  }

  #countOverrun(bytes: number): void {
    this.#overrun += bytes;
    if (this.#overrun <= this.#bufferBytes * maxOverrunBuffers) return;
    throw new TransportError(
      "OCTOPII_TRANSPORT_LIMIT_EXCEEDED",
      `Send buffer overrun: ${this.buffered} bytes are queued, but sendBufferBytes is ${this.#bufferBytes}. When write() returns false, wait for onDrain.`,
    );
  }
}

/** Other types would be silently coerced to the wrong bytes. */
function checkBytes(bytes: unknown): void {
  if (bytes instanceof Uint8Array || types.isUint8Array(bytes)) return;
  throw new TypeError(
    `write() requires a Uint8Array, but got ${bytes === null ? "null" : `a value of type ${typeof bytes}`}. Encode text with TextEncoder.`,
  );
}
