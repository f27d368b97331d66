import { isDeepStrictEqual } from "node:util";
import type { StandardSchema } from "@octopii/rpc";
import { createIssuesError, hasFields, isKept, toUnknownIssue } from "../../definition/validate.js";
import { decodeStored } from "../encoding/expiry.js";
import { getRowExpiry } from "./expiries.js";
import { copyRow, getAt, getParent, inspectRow } from "./inspect-row.js";
import type { RowAccess } from "./row-access.js";
import { StoredDeviations } from "./stored-deviations.js";

/** The row that a write replaces, and the schema of the running code. */
interface Target {
  readonly table: string;
  readonly rowKey: string;
  readonly schema: StandardSchema;
  readonly isMigration: boolean;
}

/**
 * Returns the value to store in a table with a schema. Another release may have written the stored
 * row, so the result keeps the fields that this schema does not know, as Protocol Buffers does. An
 * issue that the row already has is tolerated too. A migration keeps only the fields that it
 * writes.
 * @throws {StoreError} `INVALID_VALUE` for a new issue or a new unknown field.
 */
export function validateRow(access: RowAccess, target: Target, value: unknown): unknown {
  const { table, rowKey, schema, isMigration } = target;
  const subject = `Table ${table}`;
  const { output, issues, unknownFields } = inspectRow(table, schema, value);
  let stored = access.reader.get(rowKey, true);
  if (stored && getRowExpiry(access, table, stored) <= access.now) stored = undefined;
  const previous = stored && !isMigration ? decodeStored(stored) : undefined;
  if (issues.length > 0 || unknownFields.length > 0) {
    const deviations = access.deviations ?? new StoredDeviations();
    if (stored !== undefined) deviations.add(schema, stored);
    let added = issues.filter((issue) => !deviations.hasIssue(value, issue));
    if (added.length === 0)
      added = unknownFields.filter((path) => !deviations.hasUnknownField(path)).map(toUnknownIssue);
    if (added.length > 0) throw createIssuesError(subject, "INVALID_VALUE", added);
  }
  const omitted = isKept(previous, output) ? [] : inspectRow(table, schema, previous).unknownFields;
  if (output === undefined || unknownFields.length + omitted.length === 0) return output;
  // The output may share objects with the handler's value, which must not change.
  const row = copyRow(table, output);
  if (omitted.length > 0) keepFields(previous, copyRow(table, previous, omitted), row);
  for (const path of unknownFields)
    getParent(row, path)[path.at(-1) as string] = getAt(value, path);
  return row;
}

/** Adds to `row` the fields that `stored` has and `known` lacks, wherever their object remains. */
function keepFields(stored: unknown, known: unknown, row: unknown): void {
  if (stored instanceof Map && known instanceof Map && row instanceof Map)
    for (const [key, item] of stored) keepFields(item, known.get(key), row.get(key));
  else if (isList(stored) && isList(known) && isList(row)) {
    const [storedItems, knownItems] = [[...stored], [...known]];
    for (const [index, item] of matchItems(knownItems, [...row]))
      keepFields(storedItems[index], knownItems[index], item);
  } else if (isObject(stored) && isObject(known) && isObject(row))
    for (const [key, field] of Object.entries(stored)) {
      if (Object.hasOwn(known, key)) keepFields(field, known[key], row[key]);
      else if (!Object.hasOwn(row, key)) row[key] = field;
    }
}

/**
 * Pairs the index of each stored item with the item that it has become. An item is recognized by
 * its first field, such as an ID, if that is unique. Otherwise it must be unchanged and in place.
 */
function* matchItems(before: unknown[], after: unknown[]): Generator<[number, unknown]> {
  const [sample] = after.filter(isObject);
  const [idField = ""] = Object.keys(sample ?? {});
  const getId = (item: unknown): unknown => (isObject(item) ? item[idField] : undefined);
  const findUnique = (items: unknown[]): Map<unknown, unknown> => {
    const byId = new Map<unknown, unknown>();
    for (const item of items) byId.set(getId(item), byId.has(getId(item)) ? undefined : item);
    return byId;
  };
  const [uniqueBefore, uniqueAfter] = [findUnique(before), findUnique(after)];
  for (const [index, item] of before.entries()) {
    const match = uniqueBefore.get(getId(item)) && uniqueAfter.get(getId(item));
    if (match !== undefined) yield [index, match];
    else if (isDeepStrictEqual(item, after[index])) yield [index, after[index]];
  }
}

const isList = (value: unknown): value is Iterable<unknown> =>
  Array.isArray(value) || value instanceof Set;

const isObject = (value: unknown): value is Record<string, unknown> =>
  hasFields(value) && !Array.isArray(value);
