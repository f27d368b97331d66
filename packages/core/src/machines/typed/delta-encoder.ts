import { NativeDate } from "@octopii/common";
import type { Codec } from "@octopii/rpc";

/** The first bytes of CBOR's items (RFC 8949 §3). */
const heads = {
  unsigned: 0x00,
  negative: 0x20,
  text: 0x60,
  array: 0x80,
  date: 0xc1,
  simple: 0xe0,
  float64: 0xfb,
} as const;
/** CBOR numbers these from 20 on (RFC 8949 §3.3). */
const simpleValues: readonly unknown[] = [false, true, null, undefined];
/** The longest item without content is a float of 9 bytes, after a date's tag. */
const maxHeadBytes = 10;
/** Larger than almost all entries and parts of a snapshot. */
const bufferBytes = 256 * 1024;
/** Far below the codec's limit, so only the codec has to check that one. */
const maxDepth = 64;
/** Up to this length, a loop over a string's characters is faster than two native calls. */
const maxShortLength = 48;

/**
 * Encodes a delta as CBOR in one pass. The codec takes two, because it first copies and checks its
 * input, but most deltas have only nested arrays, primitives and dates. A delta with any other
 * value, or a very large or deep one, goes to the codec as a whole.
 */
export class DeltaEncoder {
  readonly #codec: Codec<unknown>;
  readonly #buffer = Buffer.alloc(bufferBytes);
  #end = 0;

  constructor(codec: Codec<unknown>) {
    this.#codec = codec;
  }

  /** The next call overwrites the result. */
  encode(delta: unknown): Uint8Array {
    this.#end = 0;
    if (!this.#write(delta, 0)) return this.#codec.encode(delta);
    return new Uint8Array(this.#buffer.buffer, 0, this.#end);
  }

  /** Returns false if the value needs the codec. */
  #write(value: unknown, depth: number): boolean {
    if (!this.#hasRoom(0)) return false;
    if (typeof value === "string") return this.#writeAscii(value) || this.#writeText(value);
    if (typeof value === "number") this.#writeNumber(value);
    else if (Array.isArray(value)) {
      if (depth === maxDepth) return false;
      this.#writeHead(heads.array, value.length);
      for (const item of value) if (!this.#write(item, depth + 1)) return false;
    } else if (value instanceof NativeDate) {
      const seconds = value.getTime() / 1_000;
      // The seconds of an invalid or very distant date would be decoded as another date.
      if (Math.round(seconds * 1_000) !== value.getTime()) return false;
      this.#buffer[this.#end++] = heads.date;
      this.#writeNumber(seconds);
    } else if (simpleValues.includes(value))
      this.#writeHead(heads.simple, 20 + simpleValues.indexOf(value));
    else return false;
    return true;
  }

  #writeAscii(text: string): boolean {
    if (text.length > maxShortLength || !this.#hasRoom(text.length)) return false;
    const start = this.#end;
    this.#writeHead(heads.text, text.length);
    let allBits = 0;
    for (let at = 0; at < text.length; at++) {
      const code = text.charCodeAt(at);
      allBits |= code;
      this.#buffer[this.#end + at] = code;
    }
    const isAscii = allBits < 0x80;
    this.#end = isAscii ? this.#end + text.length : start;
    return isAscii;
  }

  #writeText(text: string): boolean {
    // UTF-8 has no unpaired surrogates, and cbor-x drops a leading byte order mark.
    if (!text.isWellFormed() || text.charCodeAt(0) === 0xfeff) return false;
    const size = Buffer.byteLength(text);
    if (!this.#hasRoom(size)) return false;
    this.#writeHead(heads.text, size);
    this.#end += this.#buffer.write(text, this.#end, size);
    return true;
  }

  /** Writes no integer of 64 bits, because cbor-x would decode it as a bigint. */
  #writeNumber(value: number): void {
    if (value >>> 0 === value) this.#writeHead(heads.unsigned, value);
    else if ((value | 0) === value) this.#writeHead(heads.negative, -1 - value);
    else {
      this.#buffer[this.#end] = heads.float64;
      this.#end = this.#buffer.writeDoubleBE(value, this.#end + 1);
    }
  }

  /** An argument below 24 is in the first byte. 24, 25 and 26 announce one of 1, 2 or 4 bytes. */
  #writeHead(head: number, argument: number): void {
    const size = argument < 24 ? 0 : argument < 2 ** 8 ? 1 : argument < 2 ** 16 ? 2 : 4;
    this.#buffer[this.#end++] = head | (size === 0 ? argument : 24 + (size >> 1));
    for (let shift = 8 * (size - 1); shift >= 0; shift -= 8)
      this.#buffer[this.#end++] = argument >>> shift;
  }

  #hasRoom(contentBytes: number): boolean {
    return this.#end + maxHeadBytes + contentBytes <= bufferBytes;
  }
}
