import { types } from "node:util";
import {
  describeTooManyItems,
  majors,
  maxBigIntegerBytes,
  tags,
  typedArrayFormats,
} from "./cbor-format.js";

/** Small results share a buffer of this size, because allocating one costs more than encoding. */
const slabBytes = 8 * 1024;
/** The longest head, and a float. */
const maxHeadBytes = 9;
/** A native call costs about as much as copying this many characters. */
const maxCopiedChars = 23;
const noBytes = Buffer.alloc(0);
let slab = noBytes;
let slabUsedBytes = 0;

/**
 * Checks and encodes one value in a single pass. It reads each property once, so a getter or a
 * proxy cannot change a value after it was checked. It counts depth and items as the decoder does.
 */
export class CborEncoder {
  readonly #maxDepth: number;
  readonly #maxItems: number;
  /** The containers around the current value, outermost first, and its path in them. */
  readonly #ancestors: object[] = [];
  readonly #path: (string | number)[] = [];
  #items = 0;
  #buffer = slab;
  #start = slabUsedBytes;
  #at = slabUsedBytes;

  constructor(maxDepth: number, maxItems: number) {
    this.#maxDepth = maxDepth;
    this.#maxItems = maxItems;
  }

  /** @throws {TypeError} with the path of the first unsupported value and a remedy. */
  encode(value: unknown): Uint8Array {
    // A getter may encode another value meanwhile, which must not get the same memory.
    slab = noBytes;
    slabUsedBytes = 0;
    this.#write(value, 0);
    const buffer = this.#buffer;
    if (buffer.length === slabBytes) {
      slab = buffer;
      slabUsedBytes = this.#at;
    }
    return new Uint8Array(buffer.buffer, buffer.byteOffset + this.#start, this.#at - this.#start);
  }

  #write(value: unknown, depth: number): void {
    if (typeof value === "string") this.#writeString(value, depth);
    else if (typeof value === "number") {
      if (value >>> 0 === value) this.#writeHead(majors.unsigned, value, depth);
      else if ((-1 - value) >>> 0 === -1 - value && Number.isInteger(value))
        this.#writeHead(majors.negative, -1 - value, depth);
      else {
        this.#writeHead(majors.simple, 0, depth);
        this.#buffer[this.#at - 1] = majors.simple | 27;
        this.#at = this.#buffer.writeDoubleBE(value, this.#at);
      }
    } else if (typeof value === "boolean") this.#writeHead(majors.simple, value ? 21 : 20, depth);
    else if (value === null) this.#writeHead(majors.simple, 22, depth);
    else if (value === undefined) this.#writeHead(majors.simple, 23, depth);
    else if (typeof value === "bigint") this.#writeBigInteger(value, depth);
    else if (typeof value !== "object") this.#reject(`a ${typeof value}`, "Remove it.");
    else {
      if (this.#ancestors.includes(value)) this.#reject("a cycle", "Remove the reference.");
      this.#ancestors.push(value);
      this.#writeObject(value, depth);
      this.#ancestors.pop();
    }
  }

  /** Starts an item, and makes room for the longest head and `contentBytes`. */
  #writeHead(major: number, argument: number, depth: number, contentBytes = 0): void {
    if (depth > this.#maxDepth)
      this.#reject(`nesting deeper than ${this.#maxDepth} levels`, "Flatten it.");
    if (++this.#items > this.#maxItems) throw new TypeError(describeTooManyItems(this.#maxItems));
    if (this.#at + maxHeadBytes + contentBytes > this.#buffer.length) this.#grow(contentBytes);
    const buffer = this.#buffer;
    const size = argument < 24 ? 0 : argument < 0x100 ? 1 : argument < 0x1_0000 ? 2 : 4;
    buffer[this.#at++] = major | (size === 0 ? argument : 24 + (size >> 1));
    for (let shift = 8 * size - 8; shift >= 0; shift -= 8) buffer[this.#at++] = argument >>> shift;
  }

  #grow(contentBytes: number): void {
    const written = this.#buffer.subarray(this.#start, this.#at);
    // The margin holds the small items that usually follow a large one.
    const size = Math.max(slabBytes, 2 * written.length + contentBytes + 256);
    this.#buffer = Buffer.allocUnsafeSlow(size);
    if (written.length > 0) this.#buffer.set(written);
    this.#start = 0;
    this.#at = written.length;
  }

  #writeBytes(bytes: Uint8Array, depth: number): void {
    this.#writeHead(majors.bytes, bytes.length, depth, bytes.length);
    this.#buffer.set(bytes, this.#at);
    this.#at += bytes.length;
  }

  #writeString(text: string, depth: number): void {
    const { length } = text;
    let ascii = 0;
    while (length <= maxCopiedChars && ascii < length && text.charCodeAt(ascii) < 0x80) ascii++;
    if (ascii === length) {
      this.#writeHead(majors.text, length, depth, length);
      for (let i = 0; i < length; i++) this.#buffer[this.#at++] = text.charCodeAt(i);
    } else if (text.isWellFormed()) {
      const size = Buffer.byteLength(text);
      this.#writeHead(majors.text, size, depth, size);
      this.#at += this.#buffer.write(text, this.#at, size);
    } else {
      this.#writeHead(majors.tag, tags.utf16String, depth);
      this.#writeBytes(Buffer.from(text, "utf16le"), depth + 1);
    }
  }

  #writeBigInteger(value: bigint, depth: number): void {
    const isNegative = value < 0n;
    if ((isNegative ? -value : value) >> BigInt(8 * maxBigIntegerBytes) > 0n)
      this.#reject(`a bigint above ${8 * maxBigIntegerBytes} bits`, "Send it as bytes.");
    const argument = isNegative ? -1n - value : value;
    if (argument >> 64n === 0n) {
      this.#writeHead(majors.unsigned, 0, depth);
      this.#buffer[this.#at - 1] = (isNegative ? majors.negative : majors.unsigned) | 27;
      this.#at = this.#buffer.writeBigUInt64BE(argument, this.#at);
    } else {
      const digits = argument.toString(16);
      this.#writeHead(majors.tag, isNegative ? tags.negativeBigInteger : tags.bigInteger, depth);
      this.#writeBytes(Buffer.from(digits.length % 2 ? `0${digits}` : digits, "hex"), depth + 1);
    }
  }

  /** Recognizes classes by name, because another realm, such as a Jest test, has its own. */
  #writeObject(value: object, depth: number): void {
    const prototype = Object.getPrototypeOf(value) as object | null;
    const path = this.#path;
    if (prototype === null || Object.getPrototypeOf(prototype) === null) {
      const keys = Object.keys(value);
      this.#writeHead(majors.map, keys.length, depth);
      for (const key of keys) {
        path.push(key);
        this.#writeString(key, depth + 1);
        this.#write((value as Record<string, unknown>)[key], depth + 1);
        path.pop();
      }
      return;
    }
    const name = prototype.constructor?.name;
    const tag = typedArrayTags.get(name);
    if (name === "Array" && Array.isArray(value)) this.#writeArray(value, depth);
    else if (ArrayBuffer.isView(value) && (tag !== undefined || prototype === Buffer.prototype)) {
      if (tag !== undefined) this.#writeHead(majors.tag, tag, depth);
      const bytes = new Uint8Array(value.buffer, value.byteOffset, value.byteLength);
      this.#writeBytes(bytes, tag === undefined ? depth : depth + 1);
    } else if (name === "Date" && types.isDate(value)) this.#writeDate(value.getTime(), depth);
    else if (name === "Set" && types.isSet(value)) {
      this.#writeHead(majors.tag, tags.set, depth);
      this.#writeArray([...value], depth + 1);
    } else if (name === "Map" && types.isMap(value)) this.#writeMap([...value], depth);
    else
      this.#reject(
        name === "Object"
          ? "inherited properties"
          : `an instance of ${name || "an anonymous class"}`,
        "Convert it to a plain object, an array, a string or a Uint8Array.",
      );
  }

  #writeArray(items: readonly unknown[], depth: number): void {
    const length = items.length >>> 0;
    this.#writeHead(majors.array, length, depth);
    for (let index = 0; index < length; index++) {
      this.#path.push(index);
      this.#write(items[index], depth + 1);
      this.#path.pop();
    }
  }

  #writeMap(entries: readonly (readonly [unknown, unknown])[], depth: number): void {
    this.#writeHead(majors.tag, tags.map, depth);
    this.#writeHead(majors.map, entries.length, depth + 1);
    for (const [index, [key, value]] of entries.entries()) {
      const level = this.#path.push(index, "key");
      this.#write(key, depth + 2);
      this.#path[level - 1] = "value";
      this.#write(value, depth + 2);
      this.#path.length = level - 2;
    }
  }

  #writeDate(ms: number, depth: number): void {
    // A date is sent as floating-point seconds. The comparison also fails for an invalid date.
    if (Math.round((ms / 1_000) * 1_000) !== ms)
      this.#reject("an invalid or very distant date", "Send getTime() instead.");
    this.#writeHead(majors.tag, tags.date, depth);
    this.#write(ms / 1_000, depth + 1);
  }

  #reject(kind: string, remedy: string): never {
    const path = this.#path.map(formatKey).join("");
    throw new TypeError(`The CBOR codec does not support ${kind} at value${path}. ${remedy}`);
  }
}

const typedArrayTags = new Map(typedArrayFormats.map(({ Class, tag }) => [Class.name, tag]));

function formatKey(key: string | number): string {
  return typeof key === "string" && /^[a-z_$][\w$]*$/i.test(key)
    ? `.${key}`
    : `[${JSON.stringify(key)}]`;
}
