import { TemporalText } from "@octopii/common";
import { NativeDate } from "@octopii/machine-common";
import type { Codec } from "@octopii/rpc";

/** The first bytes of CBOR's items (RFC 8949 §3). */
const heads = {
  unsigned: 0x00,
  negative: 0x20,
  bytes: 0x40,
  text: 0x60,
  array: 0x80,
  tag: 0xc0,
  date: 0xc1,
  simple: 0xe0,
  float64: 0xfb,
} as const;
/** RFC 8746 §2. */
const uint8ArrayTag = 64;
/** RFC 8949 §3.3. */
const simpleValues = { false: 20, true: 21, null: 22, undefined: 23 } as const;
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
 * input, but most deltas have only nested arrays, primitives, times and bytes. A delta with any
 * other value, or a very large or deep one, goes to the codec as a whole.
 */
export class DeltaEncoder {
  readonly #codec: Codec<unknown>;
  /** The results are consecutive views of it. A full buffer is replaced, and never reused. */
  #buffer = Buffer.alloc(0);
  /** Where the next result starts. It changes last, because a watchdog may terminate `encode`. */
  #start = 0;
  #end = 0;
  #isFull = false;

  constructor(codec: Codec<unknown>) {
    this.#codec = codec;
  }

  /** @param prefixBytes - The result starts with this much room, for the caller to overwrite. */
  encode(delta: unknown, prefixBytes = 0): Uint8Array {
    this.#end = this.#start + prefixBytes;
    this.#isFull = false;
    if (!this.#write(delta, 0)) {
      const isUsed = this.#start > 0 || this.#buffer.length === 0;
      if (!this.#isFull || !isUsed) return this.#encodeWithCodec(delta, prefixBytes);
      this.#buffer = Buffer.alloc(bufferBytes);
      this.#start = 0;
      return this.encode(delta, prefixBytes);
    }
    const result = new Uint8Array(this.#buffer.buffer, this.#start, this.#end - this.#start);
    this.#start = this.#end;
    return result;
  }

  #encodeWithCodec(delta: unknown, prefixBytes: number): Uint8Array {
    const encoded = this.#codec.encode(delta);
    const result = new Uint8Array(prefixBytes + encoded.length);
    result.set(encoded, prefixBytes);
    return result;
  }

  /** Returns false if the value needs the codec. */
  #write(value: unknown, depth: number): boolean {
    if (!this.#hasRoom(0)) return false;
    if (typeof value === "string") return this.#writeAscii(value) || this.#writeText(value);
    if (typeof value === "number") this.#writeNumber(value);
    else if (typeof value === "boolean")
      this.#writeHead(heads.simple, value ? simpleValues.true : simpleValues.false);
    else if (Array.isArray(value)) return this.#writeArray(value, depth);
    else if (value instanceof Uint8Array) return this.#writeBytes(value);
    else if (value instanceof NativeDate) {
      const seconds = value.getTime() / 1_000;
      // The seconds of an invalid or very distant date would be decoded as another date.
      if (Math.round(seconds * 1_000) !== value.getTime()) return false;
      this.#buffer[this.#end++] = heads.date;
      this.#writeNumber(seconds);
    } else if (value instanceof TemporalText) {
      this.#writeHead(heads.tag, value.tag);
      return this.#write(value.text, depth);
    } else if (value === null) this.#writeHead(heads.simple, simpleValues.null);
    else if (value === undefined) this.#writeHead(heads.simple, simpleValues.undefined);
    else return false;
    return true;
  }

  #writeArray(items: readonly unknown[], depth: number): boolean {
    if (depth === maxDepth) return false;
    this.#writeHead(heads.array, items.length);
    for (const item of items) if (!this.#write(item, depth + 1)) return false;
    return true;
  }

  #writeAscii(text: string): boolean {
    const { length } = text;
    if (length > maxShortLength || !this.#hasRoom(length)) return false;
    const start = this.#end;
    this.#writeHead(heads.text, length);
    const buffer = this.#buffer;
    const offset = this.#end;
    let allBits = 0;
    for (let at = 0; at < length; at++) {
      // V8 has many representations of strings, so looking up the method on each one is slow.
      const code = String.prototype.charCodeAt.call(text, at);
      allBits |= code;
      buffer[offset + at] = code;
    }
    const isAscii = allBits < 0x80;
    this.#end = isAscii ? offset + length : start;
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

  /** As in the codec, a tag tells a `Uint8Array` from a Buffer. */
  #writeBytes(bytes: Uint8Array): boolean {
    if (!this.#hasRoom(bytes.length)) return false;
    if (!Buffer.isBuffer(bytes)) this.#writeHead(heads.tag, uint8ArrayTag);
    this.#writeHead(heads.bytes, bytes.length);
    this.#buffer.set(bytes, this.#end);
    this.#end += bytes.length;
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
    this.#isFull = this.#end + maxHeadBytes + contentBytes > this.#buffer.length;
    return !this.#isFull;
  }
}
