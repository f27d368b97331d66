import { Buffer } from "node:buffer";
import { isDeepStrictEqual } from "node:util";
import {
  isHostLittleEndian,
  majorTypes,
  maxBigintBytes,
  swapBytes,
  tags,
  typedArrayClasses,
} from "./cbor-format.js";
import { checkWellFormed } from "./codec.js";

const typedArrayTags = new Map<unknown, number>(
  [...typedArrayClasses].map(([tag, { prototype }]) => [prototype, tag]),
);

/**
 * Encodes a value as CBOR.
 * @throws {TypeError} if decoding would not return an equal value of the same type.
 */
export function encodeCbor(value: unknown, maxDepth: number): Uint8Array {
  const encoder = new CborEncoder(maxDepth);
  encoder.write(value, 0);
  return encoder.finish();
}

function unsupported(what: string): TypeError {
  return new TypeError(
    `The CBOR codec does not support ${what}. Convert the value to a supported type first.`,
  );
}

function describeClass(
  prototype: { readonly constructor?: { readonly name?: string } } | null,
): string {
  if (prototype === null) return "objects without a prototype";
  const realm = prototype instanceof Object ? "" : " from another realm";
  return `instances of ${prototype.constructor?.name || "an anonymous class"}${realm}`;
}

/** Throws if `value` has own properties beyond the `expected` ones that are encoded. */
function checkKeyCount(value: object, expected: number): void {
  if (Reflect.ownKeys(value).length !== expected)
    throw unsupported(
      "symbol keys, non-enumerable properties, array holes or extra properties on built-in objects",
    );
}

class CborEncoder {
  readonly #maxDepth: number;
  #buffer = Buffer.allocUnsafe(128);
  #length = 0;

  constructor(maxDepth: number) {
    this.#maxDepth = maxDepth;
  }

  finish(): Uint8Array {
    return new Uint8Array(this.#buffer.buffer, this.#buffer.byteOffset, this.#length);
  }

  write(value: unknown, depth: number): void {
    if (depth > this.#maxDepth)
      throw unsupported(`cycles or nesting deeper than ${this.#maxDepth} levels (maxDepth)`);
    if (typeof value === "string") this.#writeText(value);
    else if (typeof value === "number") this.#writeNumber(value);
    else if (typeof value === "boolean") this.#writeHead(majorTypes.simple, value ? 21 : 20);
    else if (value === null) this.#writeHead(majorTypes.simple, 22);
    else if (value === undefined) this.#writeHead(majorTypes.simple, 23);
    else if (typeof value === "bigint") this.#writeBigint(value);
    else if (typeof value === "object") this.#writeObject(value, depth + 1);
    else throw unsupported(`${typeof value}s`);
  }

  /** Matches prototypes exactly, because a subclass would be decoded as its base class. */
  #writeObject(value: object, depth: number): void {
    const prototype = Object.getPrototypeOf(value);
    if (ArrayBuffer.isView(value)) this.#writeView(value, prototype);
    else if (prototype === Object.prototype)
      this.#writeRecord(value as Record<string, unknown>, depth);
    else if (prototype === Array.prototype && Array.isArray(value)) this.#writeArray(value, depth);
    else if (prototype === Date.prototype) {
      this.#writeTag(tags.date, value);
      this.#writeNumber((value as Date).getTime() / 1_000);
    } else if (prototype === Set.prototype) {
      this.#writeTag(tags.set, value);
      this.#writeArray([...(value as Set<unknown>)], depth);
    } else if (prototype === Map.prototype) {
      this.#writeTag(tags.map, value);
      const entries = [...(value as Map<unknown, unknown>)];
      this.#writeHead(majorTypes.map, entries.length);
      for (const [key, item] of entries) {
        this.write(key, depth);
        this.write(item, depth);
      }
    } else throw unsupported(describeClass(prototype));
  }

  #writeTag(tag: number, value: object): void {
    checkKeyCount(value, 0);
    this.#writeHead(majorTypes.tag, tag);
  }

  #writeRecord(value: Record<string, unknown>, depth: number): void {
    const keys = Object.keys(value);
    checkKeyCount(value, keys.length);
    this.#writeHead(majorTypes.map, keys.length);
    for (const key of keys) {
      this.#writeText(key);
      this.write(value[key], depth);
    }
  }

  #writeArray(value: readonly unknown[], depth: number): void {
    const { length } = value;
    checkKeyCount(value, length + 1);
    this.#writeHead(majorTypes.array, length);
    for (let index = 0; index < length; index++) {
      if (!(index in value)) throw unsupported("array holes");
      this.write(value[index], depth);
    }
  }

  #writeView(value: ArrayBufferView, prototype: object | null): void {
    const tag = prototype === Buffer.prototype ? tags.buffer : typedArrayTags.get(prototype);
    if (tag === undefined && prototype !== Uint8Array.prototype)
      throw unsupported(describeClass(prototype));
    // Listing the keys would create a string per element. A comparison with a new view does not.
    const array = value as Uint8Array;
    if (!isDeepStrictEqual(array, array.subarray()))
      throw unsupported("extra properties on typed arrays");
    if (tag !== undefined) this.#writeHead(majorTypes.tag, tag);
    this.#writeBytes(new Uint8Array(value.buffer, value.byteOffset, value.byteLength));
    if (!isHostLittleEndian)
      swapBytes(
        this.#buffer.subarray(this.#length - value.byteLength, this.#length),
        array.BYTES_PER_ELEMENT,
      );
  }

  #writeBigint(value: bigint): void {
    const digits = (value < 0n ? -1n - value : value).toString(16);
    if (digits.length > 2 * maxBigintBytes)
      throw unsupported(`bigints above ${8 * maxBigintBytes} bits`);
    this.#writeHead(majorTypes.tag, value < 0n ? tags.negativeBigint : tags.bigint);
    this.#writeBytes(Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, "hex"));
  }

  #writeNumber(value: number): void {
    if (Object.is(value >>> 0, value)) this.#writeHead(majorTypes.unsigned, value);
    else if (Number.isInteger(value) && value < 0 && value >= -(2 ** 32))
      this.#writeHead(majorTypes.negative, -1 - value);
    else {
      const at = this.#reserve(9);
      this.#buffer[at] = 0xfb;
      this.#buffer.writeDoubleBE(value, at + 1);
    }
  }

  #writeText(value: string): void {
    const length = Buffer.byteLength(value);
    if (length !== value.length) checkWellFormed(value);
    this.#writeHead(majorTypes.text, length);
    const at = this.#reserve(length);
    this.#buffer.write(value, at, length);
  }

  #writeBytes(bytes: Uint8Array): void {
    this.#writeHead(majorTypes.bytes, bytes.length);
    const at = this.#reserve(bytes.length);
    this.#buffer.set(bytes, at);
  }

  #writeHead(major: number, argument: number): void {
    let size = 0;
    if (argument > 0xffff) size = 4;
    else if (argument > 0xff) size = 2;
    else if (argument > 23) size = 1;
    const at = this.#reserve(1 + size);
    this.#buffer[at] = (major << 5) | (size === 0 ? argument : 24 + (size >> 1));
    if (size > 0) this.#buffer.writeUIntBE(argument, at + 1, size);
  }

  /** Returns the offset of `bytes` new bytes. May replace `#buffer`. */
  #reserve(bytes: number): number {
    const at = this.#length;
    this.#length += bytes;
    if (this.#length > this.#buffer.length) {
      const larger = Buffer.allocUnsafe(this.#length + Math.max(at, 128));
      this.#buffer.copy(larger, 0, 0, at);
      this.#buffer = larger;
    }
    return at;
  }
}
