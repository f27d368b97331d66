// cbor-x encodes almost any value, but it changes many of them without an error. This writer checks
// a value and encodes it in the same pass. It leaves only some rare types to cbor-x.
import { types } from "node:util";
import { Encoder } from "cbor-x/encode";
import {
  firstStructureTag,
  majorTypes,
  mapTag,
  maxBigIntegerBytes,
  objectEntriesTag,
  setTag,
  utf16StringTag,
} from "./cbor-validator.js";

/** A Buffer is a byte string and a Uint8Array has this tag (RFC 8746), so each keeps its type. */
export const uint8ArrayTag = 64;
/** RFC 8949 §3.3. */
const simpleValues = { false: 20, true: 21, null: 22, undefined: 23 } as const;
const float64Head = 0xfb;
/** Below this length, a loop copies a string faster than a call into Node.js. */
const maxShortChars = 64;

const bigIntegerLimit = 1n << BigInt(8 * maxBigIntegerBytes);
/** A bigint of this magnitude or more is encoded with a tag. */
const taggedBigInteger = 1n << 64n;

type TypedArrayClass = new (buffer: ArrayBufferLike, offset: number, length: number) => object;

const typedArrayClasses = new Map<unknown, TypedArrayClass>(
  [
    Uint8ClampedArray,
    Int8Array,
    Uint16Array,
    Int16Array,
    Uint32Array,
    Int32Array,
    Float32Array,
    Float64Array,
    BigInt64Array,
    BigUint64Array,
  ].map((Class) => [Class.name, Class as TypedArrayClass]),
);

/** The fake timers of Jest and Vitest replace `Date` with a subclass that adds no data. */
const dateClassNames = new Set(["Date", "ClockDate", "MockDate"]);

const rareEncoder = new Encoder({ useRecords: false });

/** Results are consecutive views of a slab, because allocating each one is slow. */
const slabBytes = 16 * 1024;
const noSlab = Buffer.alloc(0);
let freeSlab: Buffer = noSlab;
let freeAt = 0;

/** UTF-8 has no unpaired surrogates, and cbor-x drops a leading byte order mark. */
const isText = (text: string): boolean =>
  String.prototype.isWellFormed.call(text) && String.prototype.charCodeAt.call(text, 0) !== 0xfeff;

/** cbor-x renames the key `__proto__` when it decodes a map. */
const isMapKey = (key: string): boolean => isText(key) && key !== "__proto__";

/**
 * Returns the CBOR of `value`, with the shortest heads. It reads each property once, so a getter or
 * a proxy cannot change the value after it was checked.
 * @param maxDepth - The nesting limit for arrays, maps and tags, counted as the decoder counts it.
 * @throws {TypeError} with the path of the first unsupported value and a remedy.
 */
export function writeCbor(value: unknown, maxDepth: number, select?: SelectStructure): Uint8Array {
  return new CborWriter(maxDepth, select).run(value);
}

type SelectStructure = (keys: readonly string[]) => number;

class CborWriter {
  readonly #maxDepth: number;
  readonly #select: SelectStructure | undefined;
  /** The containers around the current value, outermost first, and its key in each of them. */
  readonly #ancestors: object[] = [];
  readonly #path: (string | number)[] = [];
  /** The output so far is from `#start` to `#at`. */
  #slab = freeSlab;
  #start = freeAt;
  #at = freeAt;

  constructor(maxDepth: number, select: SelectStructure | undefined) {
    this.#select = select;
    this.#maxDepth = maxDepth;
  }

  run(value: unknown): Uint8Array {
    // Take the slab, because a getter may encode another value.
    freeSlab = noSlab;
    freeAt = 0;
    this.#write(value, 0);
    freeAt = this.#at;
    freeSlab = this.#slab;
    return new Uint8Array(freeSlab.buffer, this.#start, this.#at - this.#start);
  }

  #write(value: unknown, depth: number): void {
    this.#checkDepth(depth);
    if (typeof value === "string") this.#writeString(value, depth);
    else if (typeof value === "number") this.#writeNumber(value);
    else if (typeof value === "object" && value !== null) {
      if (this.#ancestors.includes(value)) this.#reject("a cycle", "Remove the reference.");
      this.#ancestors.push(value);
      this.#writeObject(value, depth);
      this.#ancestors.pop();
    } else if (typeof value === "bigint") this.#writeBigInteger(value, depth);
    else if (typeof value === "function" || typeof value === "symbol")
      this.#reject(`a ${typeof value}`, "Remove it.");
    else this.#writeHead(majorTypes.simple, simpleValues[value as keyof typeof simpleValues]);
  }

  #writeChild(key: string | number, value: unknown, depth: number): void {
    this.#path.push(key);
    this.#write(value, depth);
    this.#path.pop();
  }

  #checkDepth(depth: number): void {
    if (depth > this.#maxDepth)
      this.#reject(`nesting deeper than ${this.#maxDepth} levels`, "Flatten it.");
  }

  #writeString(text: string, depth: number): void {
    if (this.#tryWriteAscii(text)) return;
    const encoding = isText(text) ? "utf8" : "utf16le";
    if (encoding !== "utf8") this.#writeTag(utf16StringTag, depth);
    const length = Buffer.byteLength(text, encoding);
    this.#writeHead(encoding === "utf8" ? majorTypes.text : majorTypes.bytes, length, length);
    this.#at += this.#slab.write(text, this.#at, length, encoding);
  }

  /** Returns false, and writes nothing, if the text is long or has another character. */
  #tryWriteAscii(text: string): boolean {
    const { length } = text;
    if (length >= maxShortChars) return false;
    const written = this.#at - this.#start;
    this.#writeHead(majorTypes.text, length, length);
    const slab = this.#slab;
    const at = this.#at;
    let bits = 0;
    for (let index = 0; index < length; index++) {
      // V8 has many representations of strings, so looking up the method on each one is slow.
      const code = String.prototype.charCodeAt.call(text, index);
      slab[at + index] = code;
      bits |= code;
    }
    this.#at = bits < 0x80 ? at + length : this.#start + written;
    return bits < 0x80;
  }

  #writeNumber(value: number): void {
    if (value >>> 0 === value) this.#writeHead(majorTypes.unsigned, value);
    else if (Number.isInteger(value) && value < 0 && value >= -(2 ** 32))
      this.#writeHead(majorTypes.negative, -1 - value);
    else {
      if (this.#at + 9 > this.#slab.length) this.#grow(9);
      this.#slab[this.#at] = float64Head;
      this.#at = this.#slab.writeDoubleBE(value, this.#at + 1);
    }
  }

  #writeBigInteger(value: bigint, depth: number): void {
    const magnitude = value < 0n ? -value : value;
    if (magnitude >= bigIntegerLimit)
      this.#reject(`a bigint above ${8 * maxBigIntegerBytes} bits`, "Send it as bytes.");
    if (magnitude >= taggedBigInteger) this.#checkDepth(depth + 1);
    this.#append(rareEncoder.encode(value));
  }

  /** Recognizes classes by name, because another realm, such as a Jest test, has its own. */
  #writeObject(value: object, depth: number): void {
    const prototype = Object.getPrototypeOf(value) as object | null;
    if (prototype === Object.prototype || !prototype || !Object.getPrototypeOf(prototype))
      return this.#writeRecord(value as Record<string, unknown>, depth);
    const name = prototype === Array.prototype ? "Array" : prototype.constructor?.name;
    if (name === "Array" && Array.isArray(value)) return this.#writeArray(value, depth);
    if ((name === "Uint8Array" || prototype === Buffer.prototype) && types.isUint8Array(value)) {
      if (name === "Uint8Array") this.#writeTag(uint8ArrayTag, depth);
      this.#writeHead(majorTypes.bytes, value.length, value.length);
      return this.#append(value);
    }
    this.#checkDepth(depth + 1);
    const TypedArray = typedArrayClasses.get(name);
    if (TypedArray !== undefined && types.isTypedArray(value)) {
      const view = new TypedArray(value.buffer, value.byteOffset, value.length);
      return this.#append(rareEncoder.encode(view));
    }
    if (dateClassNames.has(name) && types.isDate(value)) return this.#writeDate(value.getTime());
    if (name === "Map" && types.isMap(value)) return this.#writeMap([...value], depth);
    if (name === "Set" && types.isSet(value)) {
      this.#writeTag(setTag, depth);
      return this.#writeArray([...value], depth + 1);
    }
    this.#reject(
      name === "Object" ? "inherited properties" : `an instance of ${name || "an anonymous class"}`,
      "Convert it to a plain object, an array, a string or a Uint8Array.",
    );
  }

  #writeArray(items: readonly unknown[], depth: number): void {
    const { length } = items;
    this.#writeHead(majorTypes.array, length);
    for (let index = 0; index < length; index++) this.#writeChild(index, items[index], depth + 1);
  }

  #writeRecord(record: Record<string, unknown>, depth: number): void {
    const keys = Object.keys(record);
    const isMap = keys.every(isMapKey);
    const structure = isMap && depth === 0 ? (this.#select?.(keys) ?? -1) : -1;
    if (structure >= 0) {
      this.#writeHead(majorTypes.tag, firstStructureTag + structure);
      this.#writeHead(majorTypes.array, keys.length);
    } else if (isMap) this.#writeHead(majorTypes.map, keys.length);
    else {
      // A CBOR map would change a key, so write a list of keys and values.
      this.#writeHead(majorTypes.tag, objectEntriesTag);
      this.#writeHead(majorTypes.array, 2 * keys.length);
    }
    const childDepth = isMap ? depth + 1 : depth + 2;
    for (const key of keys) {
      this.#path.push(key);
      if (structure < 0) this.#writeString(key, childDepth);
      this.#write(record[key], childDepth);
      this.#path.pop();
    }
  }

  #writeDate(ms: number): void {
    // A date is sent as floating-point seconds. The comparison also fails for an invalid date.
    if (Math.round((ms / 1_000) * 1_000) !== ms)
      this.#reject("an invalid or very distant date", "Send getTime() instead.");
    // oxlint-disable-next-line no-restricted-globals -- Copying a Date does not read the clock.
    this.#append(rareEncoder.encode(new Date(ms)));
  }

  #writeMap(entries: readonly [unknown, unknown][], depth: number): void {
    this.#writeTag(mapTag, depth);
    this.#writeHead(majorTypes.map, entries.length);
    for (const [index, [key, item]] of entries.entries()) {
      this.#path.push(index);
      this.#writeChild("key", key, depth + 2);
      this.#writeChild("value", item, depth + 2);
      this.#path.pop();
    }
  }

  #writeTag(tag: number, depth: number): void {
    this.#checkDepth(depth + 1);
    this.#writeHead(majorTypes.tag, tag);
  }

  /** Writes the head of an item (RFC 8949 §3), and makes room for `contentBytes` after it. */
  #writeHead(major: number, argument: number, contentBytes = 0): void {
    if (this.#at + 5 + contentBytes > this.#slab.length) this.#grow(5 + contentBytes);
    const slab = this.#slab;
    if (argument < 24) slab[this.#at++] = (major << 5) | argument;
    else {
      const size = argument < 0x100 ? 1 : argument < 0x1_0000 ? 2 : 4;
      slab[this.#at++] = (major << 5) | (24 + (size >> 1));
      for (let shift = 8 * (size - 1); shift >= 0; shift -= 8)
        slab[this.#at++] = argument >>> shift;
    }
  }

  #append(bytes: Uint8Array): void {
    if (this.#at + bytes.length > this.#slab.length) this.#grow(bytes.length);
    this.#slab.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  /** Moves the output to a new slab. A large byte string is allocated once, at about its size. */
  #grow(bytes: number): void {
    const written = this.#at - this.#start;
    const slab = Buffer.allocUnsafeSlow(Math.max(slabBytes, 2 * written + bytes + 1_024));
    this.#slab.copy(slab, 0, this.#start, this.#at);
    this.#slab = slab;
    this.#start = 0;
    this.#at = written;
  }

  #reject(kind: string, remedy: string): never {
    const path = this.#path.map(formatKey).join("");
    throw new TypeError(`The CBOR codec does not support ${kind} at value${path}. ${remedy}`);
  }
}

function formatKey(key: string | number): string {
  return typeof key === "string" && /^[a-z_$][\w$]*$/i.test(key)
    ? `.${key}`
    : `[${JSON.stringify(key)}]`;
}
