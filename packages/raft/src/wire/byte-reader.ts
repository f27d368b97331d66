const twoTo32 = 2 ** 32;

/** Signals invalid input. Thrown and caught only inside this folder. */
export class MalformedBytes extends Error {}

/** Reads the fields that `ByteWriter` wrote; every length is checked before it is used. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  #position = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  get remaining(): number {
    return this.#bytes.length - this.#position;
  }

  u8(): number {
    return this.#bytes[this.#take(1)] as number;
  }

  u32(): number {
    return this.#u32At(this.#take(4));
  }

  /** A safe integer; larger values are malformed. */
  u64(): number {
    const at = this.#take(8);
    const high = this.#u32At(at + 4);
    if (high >= 2 ** 21) throw new MalformedBytes("a number exceeds 2^53 - 1");
    // V8 would represent the product as a float, and with it every index and term derived from it.
    return high === 0 ? this.#u32At(at) : high * twoTo32 + this.#u32At(at);
  }

  /** A view of the next `length` bytes, not a copy. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Avoids a `DataView`, which takes longer to create than a short frame takes to read. */
  #u32At(at: number): number {
    const bytes = this.#bytes;
    return (
      ((bytes[at] as number) |
        ((bytes[at + 1] as number) << 8) |
        ((bytes[at + 2] as number) << 16) |
        ((bytes[at + 3] as number) << 24)) >>>
      0
    );
  }

  #take(length: number): number {
    if (length > this.remaining)
      throw new MalformedBytes(`expected ${length} bytes, but only ${this.remaining} remain`);
    const at = this.#position;
    this.#position += length;
    return at;
  }
}
