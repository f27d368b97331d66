import type { Path } from "@octopii/common";
import { hasFields, isKept, isSameValue } from "@octopii/machine-common";
import { createIssuesError } from "../../definition/validate.ts";
import { getRowExpiry } from "./expiries.ts";
import {
  inspectRow,
  inspectStoredRow,
  isList,
  listChildren,
  listFields,
  listStripped,
  toPattern,
} from "./inspect-row.ts";
import type { RowAccess, RowTarget } from "./row-access.ts";

const repairRemedy =
  "The stored row does not fit the schema either. Repair it in this write, delete it, or deploy a schema that accepts it.";

/**
 * Returns the value to store in a table with a schema. The whole value must be valid, and nothing
 * is taken from the stored row. A field that the schema strips is an error, unless another release
 * has stored a field of that name in the replaced row, or in a row that the command has read.
 *
 * No issue is tolerated, because a schema skips its refinements after one. Tolerating an issue
 * would therefore turn off other rules.
 * @throws {StoreError} `INVALID_VALUE`.
 */
export function validateRow(access: RowAccess, target: RowTarget, value: unknown): unknown {
  const { table, schema } = target;
  const { output, issues, unknownFields } = inspectRow(table, schema, value);
  if (issues.length === 0 && unknownFields.length === 0) return output;

  const subject = `Table ${table}`;
  const replaced = inspectReplaced(access, target);
  if (issues.length > 0)
    throw createIssuesError(subject, issues, replaced.isValid ? "" : repairRemedy);
  const refuse = (paths: readonly Path[], message: string): void => {
    const found = paths.map((path) => ({ path, message }));
    if (found.length > 0) throw createIssuesError(subject, found);
  };
  const names = new Set(replaced.foreignFields.map((path) => path.at(-1)));
  const isForeign = (name: unknown) => names.has(name) || access.foreignFields?.has(name);
  refuse(
    unknownFields.filter((path) => !isForeign(path.at(-1))),
    "Unknown field. Remove it from the value, or add it to the schema",
  );
  const row = putBack(value, output, new Set(unknownFields.map(toPattern)), []);
  refuse(
    listStripped(value, row),
    "The schema changes or moves this item, so it cannot keep this unknown field. Pass the items as the schema returns them, or remove the field",
  );
  return row;
}

function inspectReplaced(
  access: RowAccess,
  { table, rowKey, schema }: RowTarget,
): { isValid: boolean; foreignFields: readonly Path[] } {
  const structures = access.getStructures(table);
  const stored = access.reader.get(rowKey, true);
  if (stored === undefined || getRowExpiry(access, table, stored) <= access.now)
    return { isValid: true, foreignFields: [] };
  const row = structures.decode(stored);
  const { issues, unknownFields } = inspectStoredRow(table, schema, row);
  // An invalid row has no output, so the write that repairs it may keep any of its fields.
  const isValid = issues.length === 0;
  return { isValid, foreignFields: isValid ? unknownFields : [...listFields(row)] };
}

/** Returns a copy of `output` with those fields of `value` whose patterns are in `stripped`. */
function putBack(value: unknown, output: unknown, stripped: Set<string>, path: Path): unknown {
  if (isList(value) && isList(output)) {
    const passed = [...value.values()];
    // An item that the schema has changed may be another item, so it gets no field.
    const items = [...output.values()].map((item, at) =>
      hasSameValues(passed[at], item) ? putBack(passed[at], item, stripped, [...path, at]) : item,
    );
    // Items with different fields have no values to compare, but lose fields if they trade places.
    if (!isKept(passed, items)) return output;
    if (output instanceof Map)
      return new Map([...output.keys()].map((key, at) => [key, items[at]]));
    return output instanceof Set ? new Set(items) : items;
  }
  if (!hasFields(value) || !hasFields(output) || isList(value) || isList(output)) return output;
  const row = new Map<string | number, unknown>(Object.entries(output));
  for (const [key, field] of listChildren(value)) {
    if (row.has(key)) row.set(key, putBack(field, row.get(key), stripped, [...path, key]));
    else if (stripped.has(toPattern([...path, key]))) row.set(key, field);
  }
  return Object.fromEntries(row);
}

/** Whether two values are equal, apart from the fields that only one of them has. */
export function hasSameValues(passed: unknown, output: unknown): boolean {
  if (![passed, output].every((one) => hasFields(one) || isList(one)))
    return isSameValue(passed, output);
  const children = new Map(listChildren(output));
  return listChildren(passed).every(
    ([key, child]) => !children.has(key) || hasSameValues(child, children.get(key)),
  );
}
