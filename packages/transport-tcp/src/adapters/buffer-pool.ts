/** The size of one write: several TLS records, to amortize the cost of the call. */
const writeBufferBytes: number = 128 * 1024;
const maxPooledBuffers = 32;

/** Write buffers shared by all sockets, so that an idle socket holds none. */
export class BufferPool {
  readonly #free: Uint8Array[] = [];

  acquire(): Uint8Array {
    return this.#free.pop() ?? new Uint8Array(writeBufferBytes);
  }

  release(buffer: Uint8Array): void {
    if (this.#free.length < maxPooledBuffers) this.#free.push(buffer);
  }
}
