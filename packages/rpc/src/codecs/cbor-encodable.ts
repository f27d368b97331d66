// cbor-x encodes almost any value, but it changes many of them without an error. This pass runs
// first and accepts only the values that cbor-x decodes to an equal value of the same type.
import { isDeepStrictEqual, types } from "node:util";
import { maxBigIntegerBytes } from "./cbor-validator.js";

const bigIntegerLimit = 1n << BigInt(8 * maxBigIntegerBytes);
/** A bigint of this magnitude or more is encoded with a tag. */
const taggedBigInteger = 1n << 64n;

const typedArrayPrototypes = new Set<unknown>(
  [
    Buffer,
    Uint8Array,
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
  ].map((Class) => Class.prototype),
);

/**
 * Checks that `value` survives encoding and decoding unchanged.
 * @param maxDepth - The nesting limit for arrays, maps and tags, counted as the decoder counts it.
 * @throws {TypeError} with the path of the first unsupported value and a remedy.
 */
export function checkEncodable(value: unknown, maxDepth: number): void {
  new EncodableChecker(maxDepth).check(value, 0);
}

class EncodableChecker {
  readonly #maxDepth: number;
  /** The containers around the current value, outermost first, and its key in each of them. */
  readonly #ancestors: object[] = [];
  readonly #path: (string | number)[] = [];

  constructor(maxDepth: number) {
    this.#maxDepth = maxDepth;
  }

  check(value: unknown, depth: number): void {
    this.#checkDepth(depth);
    if (typeof value === "string") this.#checkString(value);
    else if (typeof value === "bigint") this.#checkBigInteger(value, depth);
    else if (typeof value === "function" || typeof value === "symbol")
      this.#reject(`a ${typeof value}`, "Remove it.");
    else if (Object.is(value, -0)) this.#reject("negative zero", "Add 0 to convert it to zero.");
    else if (typeof value === "object" && value !== null) {
      if (this.#ancestors.includes(value)) this.#reject("a cycle", "Remove the reference.");
      this.#ancestors.push(value);
      this.#checkObject(value, depth);
      this.#ancestors.pop();
    }
  }

  #checkDepth(depth: number): void {
    if (depth > this.#maxDepth)
      this.#reject(`nesting deeper than ${this.#maxDepth} levels`, "Flatten it or raise maxDepth.");
  }

  #checkString(text: string): void {
    if (!text.isWellFormed()) this.#reject("an unpaired surrogate", "Call toWellFormed() first.");
    // cbor-x drops the mark only from long strings. Reject it always, so that tests find the fault.
    if (text.charCodeAt(0) === 0xfeff)
      this.#reject("a leading byte order mark", "Remove it, or send the text as bytes.");
  }

  #checkBigInteger(value: bigint, depth: number): void {
    const magnitude = value < 0n ? -value : value;
    if (magnitude >= bigIntegerLimit)
      this.#reject(`a bigint above ${8 * maxBigIntegerBytes} bits`, "Send it as bytes.");
    if (magnitude >= taggedBigInteger) this.#checkDepth(depth + 1);
  }

  #checkObject(value: object, depth: number): void {
    // A proxy could show cbor-x other values than it shows this pass.
    if (types.isProxy(value)) this.#reject("a proxy", "Copy it to a plain value.");
    const prototype: unknown = Object.getPrototypeOf(value);
    if (prototype === Object.prototype) {
      // Two calls are faster than Reflect.ownKeys().
      for (const key of Object.getOwnPropertyNames(value))
        this.#checkProperty(value, key, depth + 1);
      for (const key of Object.getOwnPropertySymbols(value)) this.#checkProperty(value, key, depth);
    } else if (prototype === Array.prototype && Array.isArray(value)) {
      for (let index = 0; index < value.length; index++)
        this.#checkProperty(value, index, depth + 1);
      if (Reflect.ownKeys(value).length > value.length + 1) this.#rejectExtraProperties();
    } else if (typedArrayPrototypes.has(prototype) && types.isTypedArray(value)) {
      if (prototype !== Buffer.prototype) this.#checkDepth(depth + 1);
      // Unlike Reflect.ownKeys(), this comparison does not create a string for each element.
      if (!isDeepStrictEqual(value, value.subarray())) this.#rejectExtraProperties();
    } else {
      this.#checkTagged(value, prototype, depth + 1);
      if (Reflect.ownKeys(value).length > 0) this.#rejectExtraProperties();
    }
  }

  #checkTagged(value: object, prototype: unknown, depth: number): void {
    this.#checkDepth(depth);
    // oxlint-disable-next-line no-restricted-globals -- Encoding a Date does not read the clock.
    if (prototype === Date.prototype && types.isDate(value)) {
      // A date is sent as floating-point seconds. The comparison also fails for an invalid date.
      const ms = value.getTime();
      if (Math.round((ms / 1_000) * 1_000) !== ms)
        this.#reject("an invalid or very distant date", "Send getTime() instead.");
    } else if (prototype === Set.prototype && types.isSet(value)) {
      let index = 0;
      for (const item of value) this.#checkChild(index++, item, depth + 1);
    } else if (prototype === Map.prototype && types.isMap(value)) {
      let index = 0;
      for (const [key, item] of value) {
        this.#path.push(index++);
        this.#checkChild("key", key, depth + 1);
        this.#checkChild("value", item, depth + 1);
        this.#path.pop();
      }
    } else if (types.isUint8Array(value)) {
      this.#reject(
        "a Uint8Array of a subclass or another realm",
        "Convert it with new Uint8Array(bytes).",
      );
    } else {
      this.#reject(
        describeObject(value, prototype),
        "Convert it to a plain object, array or string, or to a built-in type of this realm.",
      );
    }
  }

  #checkProperty(owner: object, key: PropertyKey, depth: number): void {
    if (typeof key === "symbol") this.#reject(`the key ${String(key)}`, "Use a string key.");
    this.#path.push(key);
    if (key === "__proto__") this.#reject("a __proto__ key", "Use a Map.");
    if (typeof key === "string") this.#checkString(key);
    const property = Object.getOwnPropertyDescriptor(owner, key);
    if (property === undefined) this.#reject("an array hole", "Fill it with undefined.");
    if (!property.enumerable || !("value" in property))
      this.#reject("an accessor or non-enumerable property", "Copy it to a plain property.");
    this.check(property.value, depth);
    this.#path.pop();
  }

  #checkChild(key: string | number, value: unknown, depth: number): void {
    this.#path.push(key);
    this.check(value, depth);
    this.#path.pop();
  }

  #rejectExtraProperties(): never {
    this.#reject("extra properties on a built-in type", "Move them to a plain object.");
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

function describeObject(value: object, prototype: unknown): string {
  if (prototype === null) return "an object without a prototype";
  const name = value.constructor?.name || "an anonymous class";
  return `an instance of ${name}${value instanceof Object ? "" : " from another realm"}`;
}
