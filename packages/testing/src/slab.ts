/** A smaller slab is no cheaper. */
const minBytes = 512;

/**
 * Cuts small arrays from larger ones: an `ArrayBuffer` of its own costs an array many times what it costs to fill it. No byte is given out twice,
 * so all are zero. A slab lives as long as any array that was cut from it.
 */
export class Slab {
  readonly #maxBytes: number;
  #buffer: ArrayBuffer | null = null;
  #size = 0;
  #used = 0;

  /** @param maxBytes - slabs double up to this size, so that who needs little takes little. */
  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  allocate(length: number): Uint8Array {
    if (length * 4 > this.#maxBytes) return new Uint8Array(length);
    if (this.#buffer === null || this.#used + length > this.#size) {
      this.#size = Math.min(this.#maxBytes, Math.max(minBytes, 2 * this.#size + length));
      this.#buffer = new ArrayBuffer(this.#size);
      this.#used = 0;
    }
    const bytes = new Uint8Array(this.#buffer, this.#used, length);
    this.#used += length;
    return bytes;
  }
}
