import { NativeDate } from "@octopii/common";
import type { Codec } from "@octopii/rpc";
import { heads, simpleValues } from "./cbor-heads.ts";

/** Far below the codec's limits of items and levels, so only the codec has to check those. */
const maxBytes = 16 * 1024;
const maxDepth = 32;
/** Up to this length, a loop over a string's bytes is faster than a native call. */
const maxShortLength = 24;

/** Stands for an item that is left to the codec, because `undefined` is a valid one. */
const unsupported = Symbol("unsupported");
const float = new DataView(new ArrayBuffer(8));
/** The arguments of `String.fromCharCode`, by their number. */
const codeLists = Array.from({ length: maxShortLength + 1 }, (_, length) =>
  Array.from({ length }, () => 0),
);
/**
 * Recent short strings, by their hashes. V8 searches a global table when a new string is first used
 * as the name of a property, which costs more than decoding it. A reused string needs no search.
 */
const recentTexts = Array.from({ length: 512 }, () => "");
const recentHashes = new Int32Array(recentTexts.length);

/**
 * Decodes a small message of plain data in one pass. The codec takes two, because it first
 * validates its input. A message with any other value, or with any problem, goes to the codec as a
 * whole, so the results and the errors are those of the codec.
 */
export function decodePlain(bytes: Uint8Array, codec: Codec<unknown>): unknown {
  const value = bytes.length <= maxBytes ? new Reader(bytes).readAll() : unsupported;
  return value === unsupported ? codec.decode(bytes) : value;
}

class Reader {
  readonly #bytes: Uint8Array;
  #at = 0;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  readAll(): unknown {
    const value = this.#read(0);
    return this.#at === this.#bytes.length ? value : unsupported;
  }

  #read(depth: number): unknown {
    if (!this.#has(1) || depth > maxDepth) return unsupported;
    const first = this.#bytes[this.#at++] as number;
    if (first === heads.float64) return this.#readFloat();
    if (first === heads.date) return this.#readDate(depth);
    const head = first & 0xe0;
    const info = first & 0x1f;
    if (head === heads.simple)
      return info >= 20 && info < 24 ? simpleValues[info - 20] : unsupported;
    const argument = info < 24 ? info : this.#readArgument(info);
    if (argument < 0) return unsupported;
    if (head === heads.unsigned) return argument;
    if (head === heads.negative) return -1 - argument;
    // Each item takes at least one byte, so this also bounds the length of an array.
    if (!this.#has(argument)) return unsupported;
    if (head === heads.text) return this.#readShortText(argument) ?? this.#readText(argument);
    if (head === heads.array) return this.#readArray(argument, depth + 1);
    return head === heads.map ? this.#readObject(argument, depth + 1) : unsupported;
  }

  /** 24, 25 and 26 announce an argument of 1, 2 or 4 bytes. Returns -1 for any other. */
  #readArgument(info: number): number {
    const size = 1 << (info - 24);
    if (size > 4 || !this.#has(size)) return -1;
    let argument = 0;
    for (let left = size; left > 0; left--)
      argument = argument * 256 + (this.#bytes[this.#at++] as number);
    return argument;
  }

  #readFloat(): unknown {
    if (!this.#has(8)) return unsupported;
    for (let at = 0; at < 8; at++) float.setUint8(at, this.#bytes[this.#at++] as number);
    return float.getFloat64(0);
  }

  #readDate(depth: number): unknown {
    const seconds = this.#read(depth + 1);
    return typeof seconds === "number" ? new NativeDate(Math.round(seconds * 1_000)) : unsupported;
  }

  /** Returns null unless the text is short and ASCII. */
  #readShortText(length: number): string | null {
    if (length > maxShortLength) return null;
    const codes = codeLists[length] as number[];
    let hash = length;
    for (let at = 0; at < length; at++) {
      const code = this.#bytes[this.#at + at] as number;
      if (code >= 0x80) return null;
      codes[at] = code;
      hash = (Math.imul(hash, 31) + code) | 0;
    }
    this.#at += length;
    const slot = hash & (recentTexts.length - 1);
    const isRepeated = recentHashes[slot] === hash;
    if (isRepeated && hasCodes(recentTexts[slot] as string, codes))
      return recentTexts[slot] as string;
    const text: string = Reflect.apply(String.fromCharCode, null, codes);
    // Most values occur once. Keeping those would make the garbage collector move them.
    if (isRepeated) recentTexts[slot] = text;
    recentHashes[slot] = hash;
    return text;
  }

  #readText(size: number): unknown {
    const start = this.#at;
    this.#at += size;
    const text: string = Buffer.prototype.toString.call(this.#bytes, "utf8", start, this.#at);
    // The codec refuses a byte order mark, and invalid UTF-8, which has become U+FFFD here.
    return text.charCodeAt(0) === 0xfeff || text.includes("\ufffd") ? unsupported : text;
  }

  #readArray(length: number, depth: number): unknown {
    const items = new Array<unknown>(length);
    for (let at = 0; at < length; at++) {
      const item = this.#read(depth);
      if (item === unsupported) return unsupported;
      items[at] = item;
    }
    return items;
  }

  #readObject(size: number, depth: number): unknown {
    const object: Record<string, unknown> = {};
    for (let left = size; left > 0; left--) {
      const key = this.#read(depth);
      // The codec refuses a repeated key, and `__proto__`.
      if (typeof key !== "string" || key in object) return unsupported;
      const value = this.#read(depth);
      if (value === unsupported) return unsupported;
      object[key] = value;
    }
    return object;
  }

  #has(size: number): boolean {
    return this.#at + size <= this.#bytes.length;
  }
}

function hasCodes(text: string, codes: readonly number[]): boolean {
  if (text.length !== codes.length) return false;
  for (let at = 0; at < codes.length; at++) if (text.charCodeAt(at) !== codes[at]) return false;
  return true;
}
