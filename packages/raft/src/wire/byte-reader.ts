import { toDataView } from "@octopii/common";

/** Signals invalid input. Every decoder catches it and returns the problem as a value. */
export class MalformedBytes extends Error {}

/** Reads the fields that `ByteWriter` wrote; every length is checked before it is used. */
export class ByteReader {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The number of unread bytes. */
  remaining: number;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
    this.#view = toDataView(bytes);
    this.remaining = bytes.length;
  }

  u8(): number {
    // Every message has several of these, so it calls `#take` only to report the error.
    if (this.remaining < 1) this.#take(1);
    const at = this.#bytes.length - this.remaining;
    this.remaining -= 1;
    return this.#view.getUint8(at);
  }

  u16(): number {
    return this.#view.getUint16(this.#take(2), true);
  }

  u32(): number {
    return this.#view.getUint32(this.#take(4), true);
  }

  /** A safe integer; larger values are malformed. */
  u64(): number {
    // Most fields are of this type, so it calls `#take` only to report the error.
    if (this.remaining < 8) this.#take(8);
    const at = this.#bytes.length - this.remaining;
    this.remaining -= 8;
    const low = this.#view.getUint32(at, true);
    const high = this.#view.getUint32(at + 4, true);
    if (high >= 2 ** 21) throw new MalformedBytes("a number exceeds 2^53 - 1");
    // V8 would represent the product, and every index and term derived from it, as a float.
    return high === 0 ? low : high * 2 ** 32 + low;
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
    this.remaining -= length;
    return this.#bytes.length - this.remaining - length;
  }
}
