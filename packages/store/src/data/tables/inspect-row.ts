import type { StandardSchema } from "@octopii/rpc";
import { hasFields, type Inspection, inspectValue, type Path } from "../../definition/validate.js";
import { decodeValue, encodeValue } from "../encoding/values.js";

/**
 * Compares a row with its table's schema. A strict schema gives the same result as one that strips
 * unknown fields: they are not among the issues, and the output has the defaults.
 */
export function inspectRow(table: string, schema: StandardSchema, value: unknown): Inspection {
  const subject = `Table ${table}`;
  const { output, issues, unknownFields } = inspectValue(subject, schema, value);
  if (issues.length === 0 || unknownFields.length === 0) return { output, issues, unknownFields };
  const known = inspectValue(subject, schema, copyRow(table, value, unknownFields));
  return { ...known, unknownFields: [...unknownFields, ...known.unknownFields] };
}

/** Returns a deep copy of a row, without the fields at the paths `omitted`. */
export function copyRow(table: string, value: unknown, omitted: readonly Path[] = []): unknown {
  const copy = decodeValue(encodeValue(value, `A value of table ${table}`));
  for (const path of omitted) Reflect.deleteProperty(getParent(copy, path), path.at(-1) as string);
  return copy;
}

export const getParent = (root: unknown, path: Path): Record<string, unknown> =>
  Object(getAt(root, path.slice(0, -1)));

/** Returns the part of a value at `path`, or undefined. */
export function getAt(root: unknown, path: Path): unknown {
  let value = root;
  for (const key of path) {
    if (value instanceof Map) value = value.get(key);
    else if (value instanceof Set) value = [...value][key as number];
    else value = hasFields(value) ? value[key as string] : undefined;
  }
  return value;
}
