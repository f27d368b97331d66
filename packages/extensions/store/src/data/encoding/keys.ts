import { inspect } from "node:util";
import { formatValue } from "@octopii/common";
import { createTooLargeError, createValueError, type StoreError } from "../../definition/errors.ts";
import type { Key, Selection } from "../../definition/table.ts";

// A row key is the table's name, a zero byte, and the key. Each part of the key starts with a tag:
// - a number is 8 bytes of IEEE 754, transformed so that byte order is numeric order;
// - a string is UTF-8 with 0 escaped as 1 1 and 1 as 1 2, and ends with a zero byte;
// - a tuple is its parts, one after the other.
export const numberTag = "\x01";
export const stringTag = "\x02";
export const tupleTag = "\x03";

/** The limit of a row key, including the name of its table. LMDB allows 1,978 bytes. */
export const maxKeyBytes = 1_900;
/** Sorts after every row key. */
export const endOfKeys = "\xff";

/** Starts the name of each system table that holds an index. */
export const indexTablePrefix = "$index/";

const floatBytes = new Uint8Array(8);
const float = new DataView(floatBytes.buffer);

/**
 * Returns the row key, a byte string that sorts like `key` within its table.
 * @throws {StoreError} `INVALID_VALUE` or `TOO_LARGE`.
 */
export function encodeKey(table: string, key: Key): string {
  let encoded = `${table}\0`;
  if (Array.isArray(key)) {
    encoded += tupleTag;
    for (const part of key) encoded += encodePart(table, part);
  } else encoded += encodePart(table, key);
  if (encoded.length > maxKeyBytes) throw createKeySizeError(table);
  return encoded;
}

/** Formats a key for a log or an error message. Accepts invalid keys, and shortens long ones. */
export const formatKey = (key: unknown): string =>
  inspect(key, { depth: 0, maxArrayLength: 6, maxStringLength: 100, breakLength: Infinity });

/** Returns the name of the table that a row key belongs to. */
export const getTableName = (rowKey: string): string => rowKey.slice(0, rowKey.indexOf("\0"));

/** Returns the key that {@link encodeKey} was given. */
export function decodeKey(rowKey: string): Key {
  let at = rowKey.indexOf("\0") + 1;
  const isTuple = rowKey[at] === tupleTag;
  if (isTuple) at++;
  const parts: (string | number)[] = [];
  while (at < rowKey.length) {
    const isNumber = rowKey[at++] === numberTag;
    const end = isNumber ? at + 8 : rowKey.indexOf("\0", at) + 1 || rowKey.length;
    parts.push(isNumber ? decodeNumber(rowKey, at) : decodeString(rowKey, at, end - 1));
    at = end;
  }
  return isTuple ? parts : (parts[0] as string | number);
}

/** Returns the bounds `from <= rowKey < to` of a table, or of its keys that have `prefix`. */
export function getPrefixRange(table: string, prefix?: Key): [from: string, to: string] {
  if (prefix === undefined) return [`${table}\0`, `${table}\x01`];
  const encoded = encodeKey(table, prefix);
  const from = typeof prefix === "string" ? encoded.slice(0, -1) : encoded;
  return [from, from + endOfKeys];
}

/**
 * Rejects options such as `{ prefix: undefined }`. They usually come from an unset variable, and
 * would otherwise select the whole table.
 * @throws {StoreError} `INVALID_VALUE` if one of the named options is present but undefined.
 */
export function validateBounds(table: string, options: object, names: readonly string[]): void {
  for (const name of names) {
    if (!(name in options) || (options as Record<string, unknown>)[name] !== undefined) continue;
    throw createValueError(
      `The ${name} for table ${table} is undefined. Pass a key, or leave the option out to select rows without that bound.`,
    );
  }
}

/**
 * Checks a range that has no prefix. `gte: [tenant, date]` may mean one tenant's rows, or those of
 * all later tenants too, so the caller has to choose.
 * @throws {StoreError} `INVALID_VALUE` if it has a tuple bound on only one side.
 */
export function validateOpenRange(
  table: string,
  { gt, gte, lt, lte }: Selection<unknown, unknown, unknown>,
): void {
  const lower = gt ?? gte;
  const upper = lt ?? lte;
  if (lower !== undefined && upper !== undefined) return;
  if (!Array.isArray(lower ?? upper)) return;
  throw createValueError(
    `A range of table ${table} has a tuple bound on one side and no prefix, so it would also select rows with other leading values. Pass the values that must match as prefix, or the prefix [] for all rows.`,
  );
}

/** The error for the bound `name` of a range, if it does not start with the range's prefix. */
export function createPrefixError(table: string, name: string, prefix: unknown): StoreError {
  const parts = [prefix].flat().map(formatKey);
  const form = Array.isArray(prefix)
    ? `{ prefix: [${parts.join(", ")}], ${name}: [${[...parts, "value"].join(", ")}] }`
    : `{ prefix: ${parts[0]}, ${name}: ${parts[0]} + value }`;
  return createValueError(
    `The bound ${name} for table ${table} does not start with the prefix, so it would select all of the prefix's rows or none. Repeat the prefix in the bound, as in ${form}.`,
  );
}

/** @throws {StoreError} `INVALID_VALUE` or `TOO_LARGE`. */
export function encodePart(table: string, part: unknown): string {
  if (typeof part === "number" && !Number.isNaN(part)) return encodeNumber(part);
  if (typeof part === "string" && part.length > maxKeyBytes) throw createKeySizeError(table);
  if (typeof part === "string" && isPlain(part)) return `${stringTag}${part}\0`;
  if (typeof part === "string" && part.isWellFormed()) return `${stringTag}${encodeString(part)}\0`;
  throw createValueError(
    `A key of table ${table} contains ${formatValue(part)}. Use a well-formed string, a number other than NaN, or an array of those.`,
  );
}

function encodeString(text: string): string {
  const bytes = Buffer.from(text).toString("latin1");
  return bytes.replaceAll("\x01", "\x01\x02").replaceAll("\0", "\x01\x01");
}

function decodeString(rowKey: string, start: number, end: number): string {
  const escaped = rowKey.slice(start, end);
  if (isPlain(escaped)) return escaped;
  const bytes = escaped.replaceAll("\x01\x01", "\0").replaceAll("\x01\x02", "\x01");
  return Buffer.from(bytes, "latin1").toString();
}

/** Whether a string is printable ASCII, which needs neither UTF-8 encoding nor escaping. */
const isPlain = (text: string): boolean => !/[^ -~]/.test(text);

/** Flips the sign bit of a positive number, and every bit of a negative one. */
function encodeNumber(value: number): string {
  // Adding zero turns -0 into 0.
  float.setFloat64(0, value + 0);
  flip(value < 0);
  return numberTag + String.fromCharCode.apply(null, floatBytes as never);
}

function decodeNumber(rowKey: string, start: number): number {
  for (let i = 0; i < 8; i++) floatBytes[i] = rowKey.charCodeAt(start + i);
  flip(rowKey.charCodeAt(start) < 0x80);
  return float.getFloat64(0);
}

function flip(isNegative: boolean): void {
  float.setInt32(0, float.getInt32(0) ^ (isNegative ? -1 : 1 << 31));
  if (isNegative) float.setInt32(4, ~float.getInt32(4));
}

const createKeySizeError = (table: string): StoreError =>
  createTooLargeError(
    `A key of table ${table} exceeds ${maxKeyBytes} bytes, including the table's name. Use a shorter key, such as a hash.`,
  );
