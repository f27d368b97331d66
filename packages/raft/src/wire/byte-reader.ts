const twoTo32 = 2 ** 32;

/** Thrown, and caught, inside this folder: the bytes are not what they should be. */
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
    // A product would be a float to V8, and so would be every index and term that comes of it.
    return high === 0 ? this.#u32At(at) : high * twoTo32 + this.#u32At(at);
  }

  /** A view of the next `length` bytes, not a copy. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Without a `DataView`, which costs more to make than a short frame to read. */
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
      throw new MalformedBytes(`${length} bytes are announced, ${this.remaining} are left`);
    const at = this.#position;
    this.#position += length;
    return at;
  }
}
