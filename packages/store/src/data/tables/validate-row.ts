import { isDeepStrictEqual } from "node:util";
import type { StandardSchema } from "@octopii/rpc";
import { createIssuesError, hasFields, isKept, toUnknownIssue } from "../../definition/validate.js";
import { decodeStored } from "../encoding/expiry.js";
import { getRowExpiry } from "./expiries.js";
import { copyRow, getAt, getParent, inspectRow, inspectStoredRow } from "./inspect-row.js";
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
 * writes, and must supply the required ones.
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
    let added = issues.filter(
      (issue) =>
        !deviations.hasIssue(value, issue) ||
        (isMigration && getAt(value, issue.path) === undefined),
    );
    if (added.length === 0)
      added = unknownFields.filter((path) => !deviations.hasUnknownField(path)).map(toUnknownIssue);
    if (added.length > 0) throw createIssuesError(subject, "INVALID_VALUE", added);
  }
  const omitted = isKept(previous, output)
    ? []
    : inspectStoredRow(table, schema, previous).unknownFields;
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

/** The fields by which an item of an array is recognized, in order of preference. */
const idPatterns = [/^_?(id|uuid|key|sku|code|slug)$/i, /(Id|ID|_id)$/, /^(name|email|title)$/];

/**
 * Pairs the index of each stored item with the item that it has become: an equal one, or else the
 * only one with its ID. Other items count as new, because a guess could move fields between items.
 */
function* matchItems(before: unknown[], after: unknown[]): Generator<[number, unknown]> {
  const fields = Object.keys(after.find(isObject) ?? {});
  const [idField] = idPatterns.flatMap((pattern) => fields.filter((name) => pattern.test(name)));
  const getId = (item: unknown): unknown => idField && Object(item)[idField];
  // Comparing the items of one ID avoids a quadratic search in most arrays.
  const groups = new Map<unknown, { stored: number[]; written: unknown[] }>();
  for (const [index, item] of before.entries()) {
    if (!groups.has(getId(item))) groups.set(getId(item), { stored: [], written: [] });
    groups.get(getId(item))?.stored.push(index);
  }
  for (const item of after) groups.get(getId(item))?.written.push(item);
  for (const [id, { stored, written }] of groups) {
    const changed: number[] = [];
    for (const index of stored) {
      const at = written.findIndex((item) => isDeepStrictEqual(item, before[index]));
      if (at < 0) changed.push(index);
      else yield [index, written.splice(at, 1)[0]];
    }
    if (id !== undefined && changed.length === 1 && written.length === 1)
      yield [changed[0] as number, written[0]];
  }
}

const isList = (value: unknown): value is Iterable<unknown> =>
  Array.isArray(value) || value instanceof Set;

const isObject = (value: unknown): value is Record<string, unknown> =>
  hasFields(value) && !Array.isArray(value);
