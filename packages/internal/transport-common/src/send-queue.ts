import { copyToOwnBuffer, minFreedBytes } from "@octopii/common";

const coalesceBelowBytes = 4_096;

/** The unsent bytes of one stream, in order. */
export class SendQueue {
  /** The number of queued bytes. Only the queue may change it. */
  bytes = 0;
  #chunks: Uint8Array[] = [];
  /** The first chunk with unsent bytes, and the offset of those bytes in it. */
  #head = 0;
  #headOffset = 0;
  /** The chunks that are the last use of their buffers, in order. */
  readonly #lastUses: Uint8Array[] = [];

  /**
   * Appends `chunk`, which must not change.
   * @param isLastUse - Whether its buffer may be freed once it is sent.
   */
  push(chunk: Uint8Array, isLastUse = false): void {
    this.#chunks.push(chunk);
    this.bytes += chunk.length;
    if (isLastUse) this.#lastUses.push(chunk);
  }

  /** Appends a copy of `chunk`. */
  pushCopy(chunk: Uint8Array): void {
    // The pool of `Buffer` makes a small copy faster, but cannot be freed.
    if (chunk.length < minFreedBytes) this.push(Buffer.from(chunk));
    else this.push(copyToOwnBuffer(chunk), true);
  }

  /**
   * Returns up to `scratch.length` bytes without removing them. A large chunk is returned as a
   * view. Small chunks are coalesced in `scratch`, so that one send covers many of them.
   */
  peek(scratch: Uint8Array): Uint8Array {
    const first = this.#chunks[this.#head];
    if (first === undefined) return scratch.subarray(0, 0);
    const available = first.length - this.#headOffset;
    if (available >= coalesceBelowBytes || this.#head + 1 === this.#chunks.length) {
      const length = Math.min(available, scratch.length);
      return length === first.length
        ? first
        : first.subarray(this.#headOffset, this.#headOffset + length);
    }
    return scratch.subarray(0, this.#copyInto(scratch));
  }

  /**
   * Removes the first `count` bytes. `count` must not exceed {@link bytes}.
   * @param out - receives the removed bytes, which are not copied.
   * @param onSpent - receives each buffer that may be freed once the removed bytes are sent.
   */
  consume(
    count: number,
    out?: { push(chunk: Uint8Array): void },
    onSpent?: (buffer: ArrayBufferLike) => void,
  ): void {
    this.bytes -= count;
    for (let rest = count; rest > 0;) {
      const chunk = this.#chunks[this.#head] as Uint8Array;
      const start = this.#headOffset;
      const end = Math.min(chunk.length, start + rest);
      out?.push(end - start === chunk.length ? chunk : chunk.subarray(start, end));
      rest -= end - start;
      this.#headOffset = end === chunk.length ? 0 : end;
      if (end < chunk.length) break;
      this.#head += 1;
      if (this.#lastUses.length === 0 || this.#lastUses[0] !== chunk) continue;
      this.#lastUses.shift();
      onSpent?.(chunk.buffer);
    }
    if (this.bytes === 0) this.clear();
    else if (this.#head >= 64 && this.#head * 2 >= this.#chunks.length) {
      this.#chunks = this.#chunks.slice(this.#head);
      this.#head = 0;
    }
  }

  clear(): void {
    this.#chunks = [];
    if (this.#lastUses.length > 0) this.#lastUses.length = 0;
    this.#head = 0;
    this.#headOffset = 0;
    this.bytes = 0;
  }

  #copyInto(out: Uint8Array): number {
    let copied = 0;
    let offset = this.#headOffset;
    for (let i = this.#head; i < this.#chunks.length && copied < out.length; i += 1) {
      const chunk = this.#chunks[i];
      if (chunk === undefined) break;
      const length = Math.min(chunk.length - offset, out.length - copied);
      out.set(length === chunk.length ? chunk : chunk.subarray(offset, offset + length), copied);
      copied += length;
      offset = 0;
    }
    return copied;
  }
}
