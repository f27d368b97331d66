import { readU32, writeU32 } from "./bytes.ts";
import { allocateBytes, freeBytes } from "./free-bytes.ts";

/** Each frame is preceded by its length: a little-endian u32 that does not count itself. */
const prefixBytes = 4;
const empty = /* @__PURE__ */ new Uint8Array(0);

/** Returns the chunks of a frame, preceded by its length. The chunks are not copied. */
export function addLengthPrefix(chunks: readonly Uint8Array[]): Uint8Array[] {
  let length = 0;
  for (const chunk of chunks) length += chunk.length;
  const prefix = new Uint8Array(prefixBytes);
  writeU32(prefix, 0, length);
  return [prefix, ...chunks];
}

/** Options of {@link FrameReader}. */
export interface FrameReaderOptions {
  /** The shortest valid frame. Default 0. */
  readonly minFrameBytes?: number;
  /**
   * The most memory to allocate on the strength of a length prefix alone. Beyond it, the buffer
   * grows to at most twice the bytes received. Default: the whole frame.
   */
  readonly maxPreallocateBytes?: number;
}

/**
 * Splits a byte stream into length-prefixed frames. Call `push`, then `next` until it returns
 * false. A frame that lies within one chunk is not copied. Any other frame gets its own buffer, so
 * the caller may keep every frame.
 */
export class FrameReader {
  /** The longest valid frame. May be changed between frames. */
  maxFrameBytes: number;
  /** See {@link FrameReaderOptions.maxPreallocateBytes}. May be changed between frames. */
  maxPreallocateBytes: number;
  /** The length of a frame that was out of range, or null. Once it is set, reading has ended. */
  invalidLength: number | null = null;
  /** After `next` returns true, the frame is `bytes[start, end)`. */
  bytes: Uint8Array = empty;
  start = 0;
  end = 0;
  /** The memory allocated for an incomplete frame. Only the reader may change it. */
  allocatedBytes = 0;
  /** Whether the current frame has a buffer of its own, which the caller may free. */
  isFrameOwned = false;

  readonly #minFrameBytes: number;
  readonly #prefix: Uint8Array = new Uint8Array(prefixBytes);
  #prefixFilled = 0;
  #length = 0;
  #partial: Uint8Array = empty;
  #partialFilled = 0;
  #skipBytes = 0;
  #chunk: Uint8Array = empty;
  #offset = 0;
  /** Whether the chunk is this reader's, and the caller has no view of it. */
  #mayFreeChunk = false;

  constructor(maxFrameBytes: number, options: FrameReaderOptions = {}) {
    this.maxFrameBytes = maxFrameBytes;
    this.#minFrameBytes = options.minFrameBytes ?? 0;
    this.maxPreallocateBytes = options.maxPreallocateBytes ?? Number.POSITIVE_INFINITY;
  }

  /** The current frame as a view. Hot paths can avoid the allocation by using `bytes`. */
  get frame(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }

  /** The bytes received of an incomplete frame, including its length prefix. */
  get bufferedBytes(): number {
    return this.#prefixFilled + this.#partialFilled;
  }

  /**
   * Frees the incomplete frame and ignores the rest of it as it arrives. Returns the part that was
   * received. `allocatedBytes` must be above 0.
   */
  skip(): Uint8Array {
    const received = this.#partial.subarray(0, this.#partialFilled);
    this.#skipBytes = this.#length - this.#partialFilled;
    this.#partial = empty;
    this.allocatedBytes = 0;
    this.#partialFilled = 0;
    this.#prefixFilled = 0;
    return received;
  }

  /**
   * Supplies the next chunk. `next` must have returned false since the previous one.
   * @param mayFree - Whether to free a chunk that fills its buffer, if all of it gets copied.
   */
  push(chunk: Uint8Array, mayFree = true): void {
    this.#chunk = chunk;
    this.#mayFreeChunk = mayFree;
    this.#offset = Math.min(this.#skipBytes, chunk.length);
    this.#skipBytes -= this.#offset;
  }

  /** Advances to the next frame. Returns false if it needs more bytes or a length is invalid. */
  next(): boolean {
    const hasInput = this.#offset < this.#chunk.length && this.invalidLength === null;
    if (hasInput && this.#readLength() && this.#readBody()) {
      this.#prefixFilled = 0;
      return true;
    }
    if (this.#mayFreeChunk) freeBytes(this.#chunk);
    // An idle stream must not keep its last chunk or frame alive.
    this.bytes = empty;
    this.#chunk = empty;
    this.#offset = 0;
    return false;
  }

  /** Removes up to `maxBytes` unframed bytes from the current chunk. Call it between frames. */
  take(maxBytes: number): Uint8Array {
    const bytes = this.#chunk.subarray(this.#offset, this.#offset + maxBytes);
    this.#offset += bytes.length;
    this.#mayFreeChunk = false;
    return bytes;
  }

  #readLength(): boolean {
    if (this.#prefixFilled === prefixBytes) return true;
    const chunk = this.#chunk;
    while (this.#prefixFilled < prefixBytes) {
      if (this.#offset === chunk.length) return false;
      this.#prefix[this.#prefixFilled++] = chunk[this.#offset++] as number;
    }
    this.#length = readU32(this.#prefix, 0);
    if (this.#length >= this.#minFrameBytes && this.#length <= this.maxFrameBytes) return true;
    this.invalidLength = this.#length;
    this.#prefixFilled = 0;
    return false;
  }

  #readBody(): boolean {
    const start = this.#offset;
    const count = Math.min(this.#length - this.#partialFilled, this.#chunk.length - start);
    this.#offset += count;
    this.isFrameOwned = count < this.#length;
    if (!this.isFrameOwned) {
      this.#mayFreeChunk = false;
      return this.#setFrame(this.#chunk, start);
    }
    if (count === 0) return false;
    const partial = this.#reserve(this.#partialFilled + count);
    partial.set(this.#chunk.subarray(start, this.#offset), this.#partialFilled);
    this.#partialFilled += count;
    if (this.#partialFilled < this.#length) return false;
    this.#partial = empty;
    this.allocatedBytes = 0;
    this.#partialFilled = 0;
    return this.#setFrame(partial, 0);
  }

  #setFrame(bytes: Uint8Array, start: number): true {
    this.bytes = bytes;
    this.start = start;
    this.end = start + this.#length;
    return true;
  }

  #reserve(size: number): Uint8Array {
    const old = this.#partial;
    if (old.length >= size) return old;
    const capacity = Math.min(this.#length, Math.max(this.maxPreallocateBytes, 2 * size));
    this.#partial = allocateBytes(capacity);
    this.allocatedBytes = this.#partial.length;
    this.#partial.set(old);
    freeBytes(old);
    return this.#partial;
  }
}
