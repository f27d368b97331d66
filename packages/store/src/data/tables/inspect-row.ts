import { isDeepStrictEqual } from "node:util";
import { getErrorMessage } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import {
  hasFields,
  type Inspection,
  inspectValue,
  isKept,
  type Path,
} from "../../definition/validate.js";
import { decodeValue, encodeValue } from "../encoding/values.js";

/** Bounds the validations of one row, for a schema that drops many keys of a record. */
const maxProbes = 64;

/**
 * Compares a row with its table's schema. A strict schema gives the same result as one that strips
 * unknown fields: they are not among the issues, and the output has the defaults.
 */
export function inspectRow(table: string, schema: StandardSchema, value: unknown): Inspection {
  const subject = `Table ${table}`;
  const { output, issues, unknownFields } = inspectValue(subject, schema, value);
  if (issues.length === 0 && isKept(value, output)) return { output, issues, unknownFields };
  let known: Inspection = { output, issues, unknownFields: [] };
  if (unknownFields.length > 0 && issues.length > 0)
    known = inspectValue(subject, schema, copyRow(table, value, unknownFields));
  const unread = [...unknownFields, ...known.unknownFields];
  if (known.issues.length > 0) return { ...known, unknownFields: unread };
  const unused = findUnusedFields(table, schema, copyRow(table, value, unread), known.output);
  return { ...known, unknownFields: [...unread, ...unused] };
}

/** Like {@link inspectRow}. A refinement may throw on what other code wrote, which is an issue. */
export function inspectStoredRow(table: string, schema: StandardSchema, row: unknown): Inspection {
  try {
    return inspectRow(table, schema, row);
  } catch (error) {
    const issues = [{ path: [], message: getErrorMessage(error) }];
    return { output: row, issues, unknownFields: [] };
  }
}

/**
 * Returns the fields that a schema reads, but that have no effect on its output. The other branches
 * of a union read such fields, and so does a step that copies the input.
 */
function findUnusedFields(
  table: string,
  schema: StandardSchema,
  value: unknown,
  output: unknown,
): Path[] {
  // Each name costs a validation, so try the fields of all items of an array together.
  const byName = new Map<unknown, Path[]>();
  for (const path of listMissing(value, output, [])) {
    if (!byName.has(path.at(-1))) byName.set(path.at(-1), []);
    byName.get(path.at(-1))?.push(path);
  }
  return [...byName.values()].slice(0, maxProbes).flatMap((paths) => {
    const probe = inspectValue(`Table ${table}`, schema, copyRow(table, value, paths));
    return probe.issues.length === 0 && isDeepStrictEqual(probe.output, output) ? paths : [];
  });
}

/** Yields the paths of the fields that an object of `input` has, and that of `output` lacks. */
function* listMissing(input: unknown, output: unknown, path: Path): Generator<Path> {
  if (!hasFields(input) || !hasFields(output)) return;
  for (const [name, field] of Object.entries(input)) {
    const key = Array.isArray(input) ? Number(name) : name;
    if (Object.hasOwn(output, key)) yield* listMissing(field, output[key], [...path, key]);
    else if (field !== undefined && !Array.isArray(input)) yield [...path, key];
  }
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
