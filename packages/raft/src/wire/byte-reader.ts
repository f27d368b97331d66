import { readU32, readU64 } from "@octopii/common";

/** Signals invalid input. Every decoder catches it and returns the problem as a value. */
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

  u16(): number {
    return this.u8() | (this.u8() << 8);
  }

  u32(): number {
    return readU32(this.#bytes, this.#take(4));
  }

  /** A safe integer; larger values are malformed. */
  u64(): number {
    const value = readU64(this.#bytes, this.#take(8));
    if (value > Number.MAX_SAFE_INTEGER) throw new MalformedBytes("a number exceeds 2^53 - 1");
    return value;
  }

  boolean(): boolean {
    const value = this.u8();
    if (value > 1) throw new MalformedBytes(`invalid boolean value ${value}`);
    return value === 1;
  }

  /** A view of the next `length` bytes, not a copy. */
  bytes(length: number): Uint8Array {
    const at = this.#take(length);
    return this.#bytes.subarray(at, at + length);
  }

  #take(length: number): number {
    if (length > this.remaining)
      throw new MalformedBytes(`expected ${length} bytes, but only ${this.remaining} remain`);
    const at = this.#position;
    this.#position += length;
    return at;
  }
}
