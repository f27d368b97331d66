import { plainView } from "@octopii/common";

/**
 * A chunk is copied if its backing buffer exceeds twice its size plus this much, which is about the
 * overhead of a stream. Otherwise a few unread bytes could keep a whole TLS record alive. A record
 * that is filled by one stream is never copied.
 */
const maxSpareBytes = 1024;
/** Chunks below this size are coalesced. */
const smallBytes = 2 * 1024;
/**
 * The most that unread small chunks are coalesced to. Each separate chunk costs about 200 bytes.
 */
const maxCoalescedBytes = 32 * 1024;

/** The unread data of one stream, and its flow control state. */
export class ReceiveQueue {
  /** Takes effect with the next limit. */
  windowBytes: number;
  #chunks: Uint8Array[] = [];
  #head = 0;
  /** The buffer behind the last chunk, if more data may be appended to it. */
  #tail: Uint8Array | null = null;
  #received = 0;
  #read = 0;
  #limit: number;
  readonly #initialBytes: number;

  constructor(windowBytes: number) {
    this.windowBytes = windowBytes;
    this.#limit = windowBytes;
    this.#initialBytes = windowBytes;
  }

  get isEmpty(): boolean {
    return this.#head === this.#chunks.length;
  }

  /** Charges an announced data frame to the peer's credit. Returns false if it does not fit. */
  expect(bytes: number): boolean {
    this.#received += bytes;
    return this.#received <= this.#limit;
  }

  push(bytes: Uint8Array): void {
    if (bytes.length >= smallBytes) {
      this.#tail = null;
      this.#chunks.push(copyIfWasteful(bytes));
    } else if (this.#tail === null || !this.#coalesce(this.#tail, bytes)) {
      this.#tail = copyIfWasteful(bytes);
      this.#chunks.push(this.#tail);
    }
  }

  /** Appends to the last chunk. Returns false if that would make the chunk too large. */
  #coalesce(tail: Uint8Array, bytes: Uint8Array): boolean {
    const last = this.#chunks.length - 1;
    const before = this.#chunks[last] ?? tail;
    const length = before.length + bytes.length;
    if (length > maxCoalescedBytes) return false;
    let room = tail;
    if (length > tail.length) {
      room = new Uint8Array(Math.min(maxCoalescedBytes, 2 * length));
      room.set(before);
      this.#tail = room;
    }
    room.set(bytes, before.length);
    this.#chunks[last] = room.subarray(0, length);
    return true;
  }

  shift(): Uint8Array | null {
    const chunk = this.#chunks[this.#head];
    if (chunk === undefined) return null;
    this.#head += 1;
    if (this.#head === this.#chunks.length) {
      // The reader now owns the last chunk, so nothing may be appended to it.
      this.#tail = null;
      this.#chunks = [];
      this.#head = 0;
    } else if (this.#head >= 64 && this.#head * 2 >= this.#chunks.length) {
      this.#chunks = this.#chunks.slice(this.#head);
      this.#head = 0;
    }
    this.#read += chunk.length;
    return chunk;
  }

  /**
   * Returns a new limit for the peer once half of the window has been read, and null before that.
   * A widened window is sized for the link, which half of it would not fill, so it has small steps.
   */
  nextLimit(): number | null {
    const { windowBytes } = this;
    const stepBytes = windowBytes / (windowBytes > this.#initialBytes ? 8 : 2);
    if (this.#limit - this.#read > windowBytes - stepBytes) return null;
    this.#limit = this.#read + this.windowBytes;
    return this.#limit;
  }

  /** Discards the unread data and returns its size. */
  clear(): number {
    let bytes = 0;
    for (let i = this.#head; i < this.#chunks.length; i += 1) bytes += this.#chunks[i]?.length ?? 0;
    this.#chunks = [];
    this.#tail = null;
    this.#head = 0;
    return bytes;
  }
}

/** Returns a plain `Uint8Array`: a copy if `bytes` occupy only a small part of their buffer. */
function copyIfWasteful(bytes: Uint8Array): Uint8Array {
  // Not `slice`, which returns a view when called on a Buffer.
  if (bytes.buffer.byteLength > 2 * bytes.length + maxSpareBytes) return new Uint8Array(bytes);
  return plainView(bytes);
}
