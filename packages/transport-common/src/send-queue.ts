const coalesceBelowBytes = 4_096;

/** The unsent bytes of one stream, in order. */
export class SendQueue {
  #chunks: Uint8Array[] = [];
  /** The first chunk with unsent bytes, and the offset of those bytes in it. */
  #head = 0;
  #headOffset = 0;
  #bytes = 0;

  /** The number of queued bytes. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Appends `chunk` and takes ownership of it. */
  push(chunk: Uint8Array): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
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
    return scratch.subarray(0, this.#copyInto(scratch, 0, scratch.length));
  }

  /** Removes the first `length` bytes and writes them to `out` at offset `at`. */
  moveInto(out: Uint8Array, at: number, length: number): void {
    this.consume(this.#copyInto(out, at, length));
  }

  /** Removes the first `count` bytes. `count` must not exceed {@link bytes}. */
  consume(count: number): void {
    this.#bytes -= count;
    let rest = count + this.#headOffset;
    while (this.#head < this.#chunks.length) {
      const chunk = this.#chunks[this.#head];
      if (chunk === undefined || rest < chunk.length) break;
      rest -= chunk.length;
      this.#head += 1;
    }
    this.#headOffset = rest;
    if (this.#head === this.#chunks.length) this.clear();
    else if (this.#head >= 64 && this.#head * 2 >= this.#chunks.length) {
      this.#chunks = this.#chunks.slice(this.#head);
      this.#head = 0;
    }
  }

  clear(): void {
    this.#chunks = [];
    this.#head = 0;
    this.#headOffset = 0;
    this.#bytes = 0;
  }

  #copyInto(out: Uint8Array, at: number, maxBytes: number): number {
    let copied = 0;
    let offset = this.#headOffset;
    for (let i = this.#head; i < this.#chunks.length && copied < maxBytes; i += 1) {
      const chunk = this.#chunks[i];
      if (chunk === undefined) break;
      const length = Math.min(chunk.length - offset, maxBytes - copied);
      out.set(
        length === chunk.length ? chunk : chunk.subarray(offset, offset + length),
        at + copied,
      );
      copied += length;
      offset = 0;
    }
    return copied;
  }
}
