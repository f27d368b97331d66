/** Allocating a smaller slab is no cheaper. */
const minBytes = 512;

/**
 * Allocates small arrays from a shared buffer, because creating an `ArrayBuffer` costs much more
 * than filling a small one. Memory is never reused, so new arrays are zeroed. A slab stays alive as
 * long as any of its arrays.
 */
export class Slab {
  readonly #maxBytes: number;
  #buffer: ArrayBuffer | null = null;
  #size = 0;
  #used = 0;

  /** @param maxBytes - The slab size doubles up to this limit, so light users allocate little. */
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
