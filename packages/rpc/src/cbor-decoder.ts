import { Buffer } from "node:buffer";
import {
  isHostLittleEndian,
  majorTypes,
  maxBigintBytes,
  swapBytes,
  tags,
  typedArrayClasses,
} from "./cbor-format.js";
import { textCodec } from "./codec.js";
import { RpcError } from "./errors.js";

/**
 * Decodes untrusted CBOR. The result does not share memory with `bytes`.
 * @throws {RpcError} `OCTOPII_RPC_INVALID_ARGUMENT` unless `bytes` is exactly one supported item.
 *   The outcome is `unknown`: a handler may decode something after a side effect, and `failed`
 *   would let its caller retry.
 */
export function decodeCbor(bytes: Uint8Array, maxDepth: number): unknown {
  return new CborDecoder(bytes, maxDepth).run();
}

const invalid = (message: string, cause?: unknown): RpcError =>
  new RpcError("INVALID_ARGUMENT", message, { cause });
const malformed = (): RpcError => invalid("The CBOR item is truncated or malformed.");
const duplicate = (): RpcError => invalid("A CBOR map or set has a duplicate key.");
const invalidTag = (tag: number): RpcError =>
  invalid(`CBOR tag ${tag} is unsupported or has invalid content.`);

const simpleValues = [false, true, null, undefined];
const indefiniteLength = 31;

/** RFC 8949, appendix D. */
function decodeFloat16(bits: number): number {
  const exponent = (bits >> 10) & 0x1f;
  const fraction = bits & 0x3ff;
  const sign = bits > 0x7fff ? -1 : 1;
  if (exponent === 0) return sign * fraction * 2 ** -24;
  if (exponent < 31) return sign * (fraction + 1_024) * 2 ** (exponent - 25);
  return fraction === 0 ? sign * Number.POSITIVE_INFINITY : Number.NaN;
}

class CborDecoder {
  readonly #bytes: Buffer;
  readonly #maxDepth: number;
  #position = 0;

  constructor(bytes: Uint8Array, maxDepth: number) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    this.#maxDepth = maxDepth;
  }

  run(): unknown {
    const value = this.#read(0);
    if (this.#position < this.#bytes.length)
      throw invalid("The CBOR item is followed by trailing bytes.");
    return value;
  }

  #read(depth: number): unknown {
    if (depth > this.#maxDepth)
      throw invalid(`The CBOR item nests deeper than ${this.#maxDepth} levels.`);
    const head = this.#readHead();
    const info = head & 0x1f;
    switch (head >> 5) {
      case majorTypes.unsigned:
        return info === 27 ? this.#readUint64() : this.#readArgument(info);
      case majorTypes.negative:
        return info === 27 ? -1n - this.#readUint64() : -1 - this.#readArgument(info);
      case majorTypes.bytes:
        return this.#readBytes(info);
      case majorTypes.text:
        return this.#readText(info);
      case majorTypes.array:
        return this.#readArray(info, depth + 1);
      case majorTypes.map:
        return this.#readRecord(info, depth + 1);
      case majorTypes.tag:
        return this.#readTagged(this.#readArgument(info), depth);
      default:
        return this.#readSimple(info);
    }
  }

  #readSimple(info: number): unknown {
    if (info >= 20 && info < 24) return simpleValues[info - 20];
    if (info === 25) return decodeFloat16(this.#readArgument(info));
    if (info === 26) return this.#bytes.readFloatBE(this.#take(4));
    if (info === 27) return this.#bytes.readDoubleBE(this.#take(8));
    throw info > 27 ? malformed() : invalid("The CBOR item has an unknown simple value.");
  }

  #readText(info: number): string {
    const start = this.#take(this.#readArgument(info));
    const text = this.#bytes.toString("utf8", start, this.#position);
    // `toString` replaces invalid sequences with U+FFFD, so only such text needs the strict
    // decoder.
    if (!text.includes("\ufffd")) return text;
    try {
      return textCodec.decode(this.#bytes.subarray(start, this.#position));
    } catch (cause) {
      throw invalid("A CBOR string is not valid UTF-8.", cause);
    }
  }

  #readBytes(info: number): Uint8Array<ArrayBuffer> {
    const start = this.#take(this.#readArgument(info));
    return new Uint8Array(this.#bytes.subarray(start, this.#position));
  }

  /** Grows item by item, so that a false length allocates nothing. */
  #readArray(info: number, depth: number): unknown[] {
    const items: unknown[] = [];
    if (info === indefiniteLength) {
      while (this.#bytes[this.#position] !== 0xff) items.push(this.#read(depth));
      this.#position += 1;
    } else
      for (let left = this.#readArgument(info); left > 0; left--) items.push(this.#read(depth));
    return items;
  }

  #readMapSize(info: number): number {
    if (info === indefiniteLength) throw invalid("Indefinite-length CBOR maps are not supported.");
    return this.#readArgument(info);
  }

  #readRecord(info: number, depth: number): object {
    const record: Record<string, unknown> = {};
    for (let left = this.#readMapSize(info); left > 0; left--) {
      const key = this.#read(depth);
      const value = this.#read(depth);
      if (typeof key !== "string")
        throw invalid(`A CBOR map with keys other than strings needs tag ${tags.map}.`);
      if (!(key in record)) record[key] = value;
      else if (Object.hasOwn(record, key)) throw duplicate();
      // Assigning an inherited key, such as `__proto__`, could call a setter.
      else
        Object.defineProperty(record, key, {
          value,
          writable: true,
          enumerable: true,
          configurable: true,
        });
    }
    return record;
  }

  #readTagged(tag: number, depth: number): unknown {
    if (tag === tags.date) return this.#readDate(depth);
    const head = this.#readHead();
    const major = head >> 5;
    const info = head & 0x1f;
    if (major === majorTypes.bytes) return decodeTaggedBytes(tag, this.#readBytes(info));
    if (tag === tags.set && major === majorTypes.array) {
      const items = this.#readArray(info, depth + 1);
      const set = new Set(items);
      if (set.size < items.length) throw duplicate();
      return set;
    }
    if (tag !== tags.map || major !== majorTypes.map) throw invalidTag(tag);
    const map = new Map<unknown, unknown>();
    const size = this.#readMapSize(info);
    for (let index = 0; index < size; index++)
      map.set(this.#read(depth + 1), this.#read(depth + 1));
    if (map.size < size) throw duplicate();
    return map;
  }

  #readDate(depth: number): Date {
    const head = this.#bytes[this.#position] ?? 0;
    if (head >> 5 > majorTypes.negative && head < 0xf9) throw invalidTag(tags.date);
    const seconds = Number(this.#read(depth));
    // Scaling the fraction separately keeps every millisecond exact.
    const date = new Date(Math.trunc(seconds) * 1_000 + Math.round((seconds % 1) * 1_000));
    if (Number.isNaN(date.getTime()) && !Number.isNaN(seconds)) throw invalidTag(tags.date);
    return date;
  }

  #readHead(): number {
    return this.#bytes[this.#take(1)] ?? 0;
  }

  #readArgument(info: number): number {
    if (info < 24) return info;
    if (info === 27) return Number(this.#readUint64());
    if (info > 27) throw malformed();
    const size = 1 << (info - 24);
    return this.#bytes.readUIntBE(this.#take(size), size);
  }

  #readUint64(): bigint {
    return this.#bytes.readBigUInt64BE(this.#take(8));
  }

  /** Consumes `length` bytes and returns their offset. */
  #take(length: number): number {
    const start = this.#position;
    if (length > this.#bytes.length - start) throw malformed();
    this.#position += length;
    return start;
  }
}

/** Takes ownership of `bytes`, which must fill its buffer. */
function decodeTaggedBytes(tag: number, bytes: Uint8Array<ArrayBuffer>): unknown {
  if (tag === tags.buffer) return Buffer.from(bytes.buffer);
  if ((tag === tags.bigint || tag === tags.negativeBigint) && bytes.length <= maxBigintBytes) {
    const magnitude = BigInt(`0x0${Buffer.from(bytes.buffer).toString("hex")}`);
    return tag === tags.bigint ? magnitude : -1n - magnitude;
  }
  // A big-endian tag is 4 less than its little-endian tag.
  const isLittleEndian = typedArrayClasses.has(tag);
  const Class = typedArrayClasses.get(isLittleEndian ? tag : tag + 4);
  if (Class === undefined || bytes.length % Class.BYTES_PER_ELEMENT !== 0) throw invalidTag(tag);
  if (isLittleEndian !== isHostLittleEndian) swapBytes(bytes, Class.BYTES_PER_ELEMENT);
  return new Class(bytes.buffer);
}
