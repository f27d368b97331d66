import { createHash } from "node:crypto";
import { types } from "node:util";
import { formatValue, getTemporalType, parseTemporal, TemporalText } from "@octopii/common";
import type { IndexValue } from "../../definition/define-table.ts";
import {
  createTooLargeError,
  createValueError,
  isStoreError,
  type StoreError,
} from "../../definition/errors.ts";
import type { IndexStatus } from "../../definition/table.ts";
import {
  decodeKey,
  encodePart,
  endOfKeys,
  getTableName,
  indexTablePrefix,
  maxKeyBytes,
} from "../encoding/keys.ts";
import { readValue } from "../encoding/values.ts";
import { declarersKey, type StoredIndex } from "../machine/catalog.ts";
import { getRowExpiry } from "./expiries.ts";
import type { RowAccess } from "./row-access.ts";

// Each index is a system table with three kinds of rows:
// - An entry for each indexed row, or for each item of its array. Its key is the row's values,
//   followed by the row's key unless those values must be unique. Its value is a pointer: the row's
//   key without the table's name.
// - A problem for each row that the build could not index. Its value is the pointer.
// - The progress of the build.
export const getIndexTable = (id: number): string => `${indexTablePrefix}${id}`;
export const getEntryPrefix = (id: number): string => `${getIndexTable(id)}\0e`;
const getProblemPrefix = (id: number): string => `${getIndexTable(id)}\0p`;
export const getProgressKey = (id: number): string => `${getIndexTable(id)}\0s`;

/** How far a build has come. It is deleted when the index becomes ready. */
export interface BuildProgress {
  readonly scannedRows: number;
  /** The row key at which the build continues. */
  readonly from: string;
}

// The type tags of indexed values. Numbers and strings use tags 1 and 2, as they do in row keys.
const nullTag = "\0";
export const falseTag = "\x04";
export const trueTag = "\x05";
export const dateTag = "\x06";
/** Followed by two numbers: the milliseconds since the epoch, and the remaining nanoseconds. */
export const instantTag = "\x07";
/** Followed by one number: the digits YYYYMMDD in the ISO calendar. */
export const plainDateTag = "\x08";

/** Limits for one row in one index, so that a log entry can hold the changes to its entries. */
const maxItems = 256;
const maxRowEntryBytes = 64 * 1024;

const maxListedProblems = 10;
/**
 * The most problem records that one status call examines. It exceeds the number listed because the
 * records of rows that have been fixed remain until the index builder removes them.
 */
const maxCheckedProblems = 100;

export const toPointer = (table: string, rowKey: string): string => rowKey.slice(table.length + 1);

export const toRowKey = (table: string, pointer: Uint8Array): string =>
  `${table}\0${String.fromCharCode.apply(null, pointer as never)}`;

/**
 * Returns the key of the record that marks a row as not indexable. If the row's key is too long to
 * fit, its end is replaced by a hash.
 */
export function getProblemKey(id: number, pointer: string): string {
  const key = getProblemPrefix(id) + pointer;
  if (key.length < maxKeyBytes) return key;
  const hash = createHash("sha256").update(pointer, "latin1").digest("hex");
  return key.slice(0, maxKeyBytes - hash.length) + hash;
}

/** Returns the value of a field in a decoded row, or null if it is missing. */
function readField(row: unknown, field: string): unknown {
  let value = row;
  for (const name of field.includes(".") ? field.split(".") : [field]) {
    const hasField = typeof value === "object" && value !== null && Object.hasOwn(value, name);
    value = hasField ? (value as Record<string, unknown>)[name] : undefined;
  }
  return toIndexValue(value);
}

/** Parses the Temporal values that an index accepts. They depend on no time zone. */
function toIndexValue(value: unknown): unknown {
  const isTime = value instanceof TemporalText && ["Instant", "PlainDate"].includes(value.type);
  return isTime ? parseTemporal(value) : (value ?? null);
}

/** Returns the values of each entry of a row. An empty array counts as one missing item. */
function listIndexValues(table: string, { name, fields }: StoredIndex, row: unknown): unknown[][] {
  const position = fields.findIndex((field) => field.endsWith("[]"));
  const values = fields.map((one, at) => readField(row, at === position ? one.slice(0, -2) : one));
  if (position < 0) return [values];
  const items = values[position] ?? [];
  const subject = `Index ${name} of table ${table} needs an array for ${fields[position]}`;
  if (!Array.isArray(items)) throw createValueError(`${subject}, not ${formatValue(items)}.`);
  if (items.length > maxItems) {
    throw createTooLargeError(
      `${subject} of at most ${maxItems} items, not ${items.length}. Move them to a table of their own.`,
    );
  }
  return (items.length > 0 ? items : [null]).map((item) =>
    values.with(position, toIndexValue(item)),
  );
}

/**
 * Returns the key prefix of all index entries whose leading fields have these values.
 * @throws {StoreError} `INVALID_VALUE` or `TOO_LARGE`.
 */
export function encodeValues(
  table: string,
  index: StoredIndex,
  values: readonly unknown[],
): string {
  let encoded = getEntryPrefix(index.id);
  for (const [position, value] of values.entries()) {
    if (typeof value === "string" && value.length > maxKeyBytes)
      throw createEntrySizeError(table, index);
    const part = encodeIndexValue(table, value as IndexValue);
    if (part === null) {
      throw createValueError(
        `Index ${index.name} of table ${table} got ${formatValue(value)} for the field ${index.fields[position]}. Use a well-formed string, a number other than NaN, a boolean, a Date, a Temporal.Instant or a Temporal.PlainDate. For no value, store null and look up \`missing\`.`,
      );
    }
    encoded += part;
  }
  if (encoded.length > maxKeyBytes) throw createEntrySizeError(table, index);
  return encoded;
}

function encodeIndexValue(table: string, value: IndexValue): string | null {
  if (value === null) return nullTag;
  if (typeof value === "boolean") return value ? trueTag : falseTag;
  if (typeof value === "string") return value.isWellFormed() ? encodePart(table, value) : null;
  const type = getTemporalType(value);
  if (type === "Instant") {
    const { epochMilliseconds, epochNanoseconds } = value as Temporal.Instant;
    const rest = Number(epochNanoseconds - BigInt(epochMilliseconds) * 1_000_000n);
    return instantTag + encodePart(table, epochMilliseconds) + encodePart(table, rest);
  }
  if (type === "PlainDate") {
    const { year, month, day } = (value as Temporal.PlainDate).withCalendar("iso8601");
    return plainDateTag + encodePart(table, year * 10_000 + month * 100 + day);
  }
  const isDate = types.isDate(value);
  const number = isDate ? value.getTime() : value;
  if (typeof number !== "number" || Number.isNaN(number)) return null;
  return (isDate ? dateTag : "") + encodePart(table, number);
}

/** Whether at most one row may have these values. */
export const isExclusive = (index: StoredIndex, values: readonly unknown[]): boolean =>
  index.isUnique && !values.includes(null);

/** The entries of a row in an index: the values of the indexed fields, by the entry's key. */
export type IndexEntries = Map<string, unknown[]>;

/** Returns a row's index entries. If its values cannot be indexed, returns the error unthrown. */
export function toIndexEntries(
  table: string,
  index: StoredIndex,
  rowKey: string,
  row: unknown,
): IndexEntries | StoreError {
  const entries: IndexEntries = new Map();
  const pointer = toPointer(table, rowKey);
  let bytes = 0;
  try {
    for (const values of listIndexValues(table, index, row)) {
      const key = encodeValues(table, index, values) + (isExclusive(index, values) ? "" : pointer);
      if (key.length > maxKeyBytes) return createEntrySizeError(table, index);
      if (!entries.has(key)) bytes += key.length + pointer.length;
      entries.set(key, values);
    }
    if (bytes <= maxRowEntryBytes) return entries;
    return createTooLargeError(
      `A row's entries in index ${index.name} of table ${table} exceed ${maxRowEntryBytes} bytes. Use fewer or shorter items, or a shorter key.`,
    );
  } catch (error) {
    if (isStoreError(error)) return error;
    throw error;
  }
}

/** Like {@link toIndexEntries}. A row that is absent or cannot be indexed has no entries. */
export function listEntries(
  table: string,
  index: StoredIndex,
  rowKey: string,
  row: unknown,
): IndexEntries {
  const entries = row === undefined ? undefined : toIndexEntries(table, index, rowKey, row);
  return entries instanceof Map ? entries : new Map();
}

/** Whether an index lists two states of a row under the same keys. */
export function hasSameEntries(
  table: string,
  index: StoredIndex,
  rowKey: string,
  ...rows: [unknown, unknown]
): boolean {
  const [first, second] = rows.map((row) => {
    const entries = toIndexEntries(table, index, rowKey, row);
    return entries instanceof Map ? JSON.stringify([...entries.keys()]) : entries.message;
  });
  return first === second;
}

/** Returns the entries with unique values that `row` has, and that `previous` did not have. */
export function listClaims(
  table: string,
  index: StoredIndex,
  rowKey: string,
  row: unknown,
  previous?: unknown,
): [entryKey: string, values: unknown[]][] {
  const held = listEntries(table, index, rowKey, previous);
  return [...listEntries(table, index, rowKey, row)].filter(
    ([key, values]) => isExclusive(index, values) && !held.has(key),
  );
}

/** Returns the key of the row that an entry points to, or undefined if the entry does not exist. */
export function findOwner(access: RowAccess, table: string, entryKey: string): string | undefined {
  const pointer = access.reader.get(entryKey, true);
  return pointer && toRowKey(table, pointer);
}

/** Whether a row exists and has not expired. */
export function isPresent(access: RowAccess, rowKey: string): boolean {
  const stored = access.reader.get(rowKey, true);
  return stored !== undefined && getRowExpiry(access, getTableName(rowKey), stored) > access.now;
}

/** Yields the keys of the rows that the build recorded as not indexable. */
export function* readProblems(access: RowAccess, table: string, id: number): Generator<string> {
  const prefix = getProblemPrefix(id);
  for (const [, pointer] of access.reader.range(prefix, prefix + endOfKeys, false))
    yield toRowKey(table, pointer);
}

/** Checks a row again, and returns why it cannot be indexed, or null if it now can or is gone. */
export function findProblem(
  access: RowAccess,
  table: string,
  index: StoredIndex,
  rowKey: string,
): IndexStatus["problems"][number] | null {
  const structures = access.getStructures(table);
  const stored = access.reader.get(rowKey, true);
  if (stored === undefined || getRowExpiry(access, table, stored) <= access.now) return null;
  const key = decodeKey(rowKey);
  const entries = toIndexEntries(table, index, rowKey, structures.decodeOpaque(stored));
  if (entries instanceof Error)
    return { key, message: `Row ${formatRowKey(rowKey)}: ${entries.message}` };
  for (const entryKey of entries.keys()) {
    const owner = findOwner(access, table, entryKey);
    if (owner === undefined || owner === rowKey || !isPresent(access, owner)) continue;
    const message = `Row ${formatRowKey(rowKey)} has the same values as row ${formatRowKey(owner)}.`;
    return { key, duplicateOf: decodeKey(owner), message };
  }
  return null;
}

export function getIndexStatus(access: RowAccess, table: string, index: StoredIndex): IndexStatus {
  const { id, state } = index;
  const declaredBy = readValue<Map<number, number[]>>(access.reader, declarersKey)?.get(id) ?? [];
  const problems: IndexStatus["problems"][number][] = [];
  if (state === "ready") return { state, scannedRows: 0, problems, declaredBy };
  for (const rowKey of readProblems(access, table, id).take(maxCheckedProblems).toArray()) {
    const problem = findProblem(access, table, index, rowKey);
    if (problem !== null && problems.push(problem) === maxListedProblems) break;
  }
  const progress = readValue<BuildProgress>(access.reader, getProgressKey(id));
  return { state, scannedRows: progress?.scannedRows ?? 0, problems, declaredBy };
}

export const formatRowKey = (rowKey: string): string => JSON.stringify(decodeKey(rowKey));

const createEntrySizeError = (table: string, { name }: StoredIndex): StoreError =>
  createTooLargeError(
    `An entry of index ${name} of table ${table} exceeds ${maxKeyBytes} bytes, including the row's key. Index a shorter field, such as a hash.`,
  );
