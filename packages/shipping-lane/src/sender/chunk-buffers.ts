/** More than a transfer has in flight with the default options. Further buffers are not reused. */
const maxBuffers = 16;

/**
 * Reuses the read buffers of one transfer. A new buffer per chunk costs page faults and leaves tens
 * of megabytes of garbage. A buffer is reused only after the receiver has acknowledged its chunk,
 * so the transport no longer reads it.
 */
export class ChunkBuffers {
  /** The buffers in use, oldest first, each with the offset at which its chunk ends. */
  readonly #used: { readonly bytes: Uint8Array; readonly end: number }[] = [];
  #acked = 0;

  /** Returns a buffer for the chunk at `offset`. */
  take(offset: number, length: number): Uint8Array {
    const oldest = this.#used[0];
    const isFree = oldest !== undefined && oldest.end <= this.#acked;
    const bytes = isFree && oldest.bytes.length === length ? oldest.bytes : new Uint8Array(length);
    if (isFree || this.#used.length === maxBuffers) this.#used.shift();
    this.#used.push({ bytes, end: offset + length });
    return bytes;
  }

  /** Frees the buffers of all chunks before `offset`. */
  release(offset: number): void {
    this.#acked = offset;
  }
}
