import { types } from "node:util";
import { decodeValue, encodeValue, valueLimits } from "./values.ts";

/** Far below the codec's limit. A cycle reaches it too. */
const maxDepth = 32;
/** The largest CBOR head, and the largest number. */
const headBytes = 9;

/** Returned by {@link copyPlain} for a value that only the codec can judge. */
export const notPlain: unique symbol = Symbol("notPlain");

/**
 * Returns the same as encoding and decoding `value`, in a fraction of the time. Returns
 * {@link notPlain} if the value has a rare type, or if its CBOR may be longer than `maxBytes`.
 */
export function copyPlain(value: unknown, maxBytes: number): unknown {
  const copied = copyAndMeasure(value, maxBytes);
  return copied === undefined ? notPlain : copied.copy;
}

/** A copy of a value, and its size. */
export interface Copied {
  readonly copy: unknown;
  /**
   * A lower bound of the size of its CBOR. Reads are paced by their size, and each step may cost a
   * round trip to the leader, so a copy must not count for more than the encoded value would.
   */
  readonly bytes: number;
}

/** The bounds of the size of the CBOR so far, and the limit of the upper one. */
interface Size {
  min: number;
  max: number;
  readonly limit: number;
}

/** Like {@link copyPlain}, but returns undefined for a value that only the codec can judge. */
export function copyAndMeasure(value: unknown, maxBytes: number): Copied | undefined {
  // Each item takes at least one byte, so this also keeps the limit on items.
  const size = { min: 0, max: 0, limit: Math.min(maxBytes, valueLimits.maxItems) };
  try {
    return { copy: copy(value, 0, size), bytes: size.min };
  } catch {
    return undefined;
  }
}

/** Counts one item, and the characters that it has if it is a string. */
function countItem(size: Size, chars: number): void {
  size.min += 1 + chars;
  size.max += headBytes + 3 * chars;
}

function copy(value: unknown, depth: number, size: Size): unknown {
  countItem(size, typeof value === "string" ? value.length : 0);
  if (size.max > size.limit || depth > maxDepth) throw notPlain;
  if (typeof value === "string" || typeof value === "boolean") return value;
  // Adding zero turns -0 into 0, as the codec does.
  if (typeof value === "number") return value + 0;
  if (value === null || value === undefined) return value;
  const prototype = typeof value === "object" ? Object.getPrototypeOf(value) : undefined;
  if (prototype === Object.prototype) {
    // Spreading is several times as fast as adding each property, but it also copies symbols.
    const record: Record<string, unknown> = { ...value };
    if (Object.getOwnPropertySymbols(record).length > 0) throw notPlain;
    // V8 reads properties fastest in this kind of loop.
    for (const key in record) {
      if (!Object.hasOwn(record, key)) continue;
      if (key === "__proto__") throw notPlain;
      countItem(size, key.length);
      const child = copy(record[key], depth + 1, size);
      if (typeof child === "object" || child === 0) record[key] = child;
    }
    return record;
  }
  if (prototype === Array.prototype && Array.isArray(value)) {
    const items: unknown[] = [];
    for (let at = 0; at < value.length; at++) items.push(copy(value[at], depth + 1, size));
    return items;
  }
  if (types.isUint8Array(value)) {
    size.min += value.length;
    size.max += value.length;
  } else if (types.isDate(value)) countItem(size, 0);
  else throw notPlain;
  if (size.max > size.limit) throw notPlain;
  return decodeValue(encodeValue(value));
}
