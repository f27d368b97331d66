import { RpcError } from "../errors.js";
import {
  describeTooManyItems,
  majors,
  maxBigIntegerBytes,
  tags,
  typedArrayFormats,
} from "./cbor-format.js";

const indefinite = 31;
const breakByte = 0xff;
/** V8 builds a longer string from a tree of parts, which a native call avoids. */
const maxCopiedChars = 12;
const simpleValues = [false, true, null, undefined];
const malformed = "The CBOR item is truncated or malformed.";

function fail(message: string): never {
  throw new RpcError("INVALID_ARGUMENT", message);
}

/** Checks and decodes one untrusted item in a single pass. The result shares no memory with it. */
export class CborDecoder {
  readonly #bytes: Buffer;
  readonly #maxDepth: number;
  readonly #maxItems: number;
  #items = 0;
  #at = 0;
  /** The argument of the last head (RFC 8949 §3). It is inexact above 2 ** 53. */
  #argument = 0;

  constructor(bytes: Uint8Array, maxDepth: number, maxItems: number) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
    this.#maxDepth = maxDepth;
    this.#maxItems = maxItems;
  }

  decode(): unknown {
    const value = this.#read(0);
    if (this.#at < this.#bytes.length) fail("The CBOR item is followed by trailing bytes.");
    return value;
  }

  /** Returns the item's first byte. Only an array may have an indefinite length. */
  #readHead(depth: number): number {
    if (depth > this.#maxDepth) fail(`The CBOR item nests deeper than ${this.#maxDepth} levels.`);
    if (++this.#items > this.#maxItems) fail(describeTooManyItems(this.#maxItems));
    const bytes = this.#bytes;
    const first = bytes[this.#at++] ?? fail(malformed);
    const info = first & 0x1f;
    let argument = info;
    if (first === (majors.map | indefinite)) fail("Indefinite-length CBOR maps are not supported.");
    if (info >= 24 && first !== (majors.array | indefinite)) {
      const end = this.#at + (1 << (info - 24));
      if (info > 27 || end > bytes.length) fail(malformed);
      for (argument = 0; this.#at < end; )
        argument = argument * 256 + (bytes[this.#at++] as number);
    }
    this.#argument = argument;
    return first;
  }

  #read(depth: number): unknown {
    const first = this.#readHead(depth);
    const argument = this.#argument;
    const isLong = (first & 0x1f) === 27;
    switch (first & 0xe0) {
      case majors.unsigned:
        return isLong ? this.#bytes.readBigUInt64BE(this.#at - 8) : argument;
      case majors.negative:
        return isLong ? -1n - this.#bytes.readBigUInt64BE(this.#at - 8) : -1 - argument;
      case majors.bytes:
        return Buffer.from(this.#copyBytes().buffer);
      case majors.text:
        return this.#readText();
      case majors.array:
        return this.#readArray(first, depth);
      case majors.map:
        return this.#readObject(depth);
      case majors.tag:
        return this.#readTagged(argument, depth + 1);
      default:
        return this.#readSimple(first & 0x1f);
    }
  }

  /** Moves past the content of a string, and returns its start. */
  #skipContent(): number {
    const start = this.#at;
    this.#at += this.#argument;
    if (this.#at > this.#bytes.length) fail("A CBOR string is truncated.");
    return start;
  }

  /** The copy has a buffer of its own, so that a small value does not retain a large message. */
  #copyBytes(): Uint8Array<ArrayBuffer> {
    const { buffer, byteOffset } = this.#bytes;
    return new Uint8Array(buffer, byteOffset + this.#skipContent(), this.#argument).slice();
  }

  #readText(): string {
    const bytes = this.#bytes;
    const start = this.#skipContent();
    const end = this.#at;
    let text = "";
    for (let at = start; at < end; at++) {
      const code = bytes[at] as number;
      if (code >= 0x80 || end - start > maxCopiedChars) return bytes.toString("utf8", start, end);
      text += String.fromCharCode(code);
    }
    return text;
  }

  #readArray(first: number, depth: number): unknown[] {
    const items: unknown[] = [];
    if ((first & 0x1f) !== indefinite)
      for (let left = this.#argument; left > 0; left--) items.push(this.#read(depth + 1));
    else {
      while (this.#bytes[this.#at] !== breakByte) items.push(this.#read(depth + 1));
      this.#at++;
    }
    return items;
  }

  #readObject(depth: number): object {
    const object: Record<string, unknown> = {};
    for (let left = this.#argument; left > 0; left--) {
      const key = this.#read(depth + 1);
      if (typeof key !== "string" && typeof key !== "number")
        fail("A CBOR map's key is not a string or a number.");
      const value = this.#read(depth + 1);
      // Like `JSON.parse`, make `__proto__` an own property and leave the prototype alone.
      if (key === "__proto__") Object.defineProperty(object, key, { ...ownProperty, value });
      else object[key] = value;
    }
    return object;
  }

  #readSimple(info: number): unknown {
    if (info >= 20 && info < 24) return simpleValues[info - 20];
    if (info === 27) return this.#bytes.readDoubleBE(this.#at - 8);
    if (info === 26) return this.#bytes.readFloatBE(this.#at - 4);
    if (info !== 25) fail("The CBOR item has an unknown simple value.");
    // A 16-bit float has a sign, 5 bits of exponent and 10 bits of fraction.
    const sign = this.#argument >> 15 ? -1 : 1;
    const exponent = (this.#argument >> 10) & 31;
    const fraction = (this.#argument & 1023) / 1024;
    if (exponent === 31) return fraction === 0 ? sign * Infinity : Number.NaN;
    return sign * (exponent === 0 ? 2 * fraction : 1 + fraction) * 2 ** (exponent - 15);
  }

  #readTagged(tag: number, depth: number): unknown {
    const major = (this.#bytes[this.#at] ?? fail(malformed)) & 0xe0;
    if (major === majors.bytes) {
      this.#readHead(depth);
      const bytes = this.#copyBytes();
      const value = tag === tags.uint8Array ? bytes : convertBytes(tag, Buffer.from(bytes.buffer));
      if (value !== undefined) return value;
    } else if (tag === tags.set && major === majors.array)
      return new Set(this.#read(depth) as unknown[]);
    else if (tag === tags.map && major === majors.map) {
      this.#readHead(depth);
      const map = new Map<unknown, unknown>();
      for (let left = this.#argument; left > 0; left--)
        map.set(this.#read(depth + 1), this.#read(depth + 1));
      return map;
    } else if (tag === tags.date && (major < majors.bytes || major === majors.simple)) {
      const seconds = this.#read(depth);
      if (typeof seconds === "number" || typeof seconds === "bigint")
        // oxlint-disable-next-line no-restricted-globals -- Decoding a Date does not read the clock.
        return new Date(Math.round(Number(seconds) * 1_000));
    }
    return fail(`CBOR tag ${tag} is unsupported or has invalid content.`);
  }
}

const ownProperty = { enumerable: true, writable: true, configurable: true };

/** Returns undefined unless `bytes`, which fill their buffer, are valid content of the tag. */
function convertBytes(tag: number, bytes: Buffer<ArrayBuffer>): unknown {
  if (tag === tags.utf16String) return bytes.toString("utf16le");
  if (tag === tags.bigInteger || tag === tags.negativeBigInteger) {
    if (bytes.length > maxBigIntegerBytes) return undefined;
    const argument = BigInt(`0x0${bytes.toString("hex")}`);
    return tag === tags.bigInteger ? argument : -1n - argument;
  }
  const format = typedArrayFormats.find((one) => one.tag === tag || one.swappedTag === tag);
  const size = format?.Class.BYTES_PER_ELEMENT ?? 1;
  if (format === undefined || bytes.length % size !== 0) return undefined;
  if (format.tag !== tag) bytes[size === 2 ? "swap16" : size === 4 ? "swap32" : "swap64"]();
  return new format.Class(bytes.buffer);
}
