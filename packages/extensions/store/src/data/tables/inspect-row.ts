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

/** Bounds the validations of one row, for a schema that drops many keys of a record. */
const maxProbes = 64;

/** How a row compares with its table's schema. */
export interface RowInspection extends Inspection {
  /**
   * The fields that the schema reads, but neither checks nor uses. The other branches of a union
   * read such fields, and so does a step that copies the input.
   */
  readonly unusedFields: readonly Path[];
}

/**
 * Compares a row with its table's schema. A strict schema gives the same result as one that strips
 * unknown fields: they are not among the issues, and the output has the defaults.
 */
export function inspectRow(table: string, schema: StandardSchema, value: unknown): RowInspection {
  const inspect = (row: unknown): Inspection => inspectValue(`Table ${table}`, schema, row);
  let { output, issues, unknownFields } = inspect(value);
  if (issues.length > 0 && unknownFields.length > 0) {
    const known = inspect(copyRow(value, unknownFields));
    ({ output, issues } = known);
    unknownFields = [...unknownFields, ...known.unknownFields];
  }
  const unusedFields =
    issues.length > 0 || isKept(value, output)
      ? []
      : findUnusedFields(inspect, copyRow(value, unknownFields), output);
  return { output, issues, unknownFields, unusedFields };
}

/**
 * Like {@link inspectRow}, and counts unused fields as unknown. A refinement may throw on what
 * other code wrote, which is an issue.
 */
export function inspectStoredRow(table: string, schema: StandardSchema, row: unknown): Inspection {
  try {
    const { output, issues, unknownFields, unusedFields } = inspectRow(table, schema, row);
    return { output, issues, unknownFields: [...unknownFields, ...unusedFields] };
  } catch (error) {
    const issues = [{ path: [], message: getErrorMessage(error) }];
    return { output: row, issues, unknownFields: [] };
  }
}

/**
 * Returns the fields that the output lacks, and whose removal or replacement does not change it.
 */
function findUnusedFields(
  inspect: (row: unknown) => Inspection,
  value: unknown,
  output: unknown,
): Path[] {
  // Each name costs validations, so try the fields of all items of an array together.
  const byName = new Map<unknown, Path[]>();
  for (const path of listMissing(value, output, [])) {
    if (!byName.has(path.at(-1))) byName.set(path.at(-1), []);
    byName.get(path.at(-1))?.push(path);
  }
  const hasSameOutput = (row: unknown): boolean => {
    try {
      const probe = inspect(row);
      const repeated = inspect(copyRow(value)).output;
      return probe.issues.length === 0 && isSameWhereStable(probe.output, output, repeated);
    } catch {
      return false;
    }
  };
  return [...byName.values()].slice(0, maxProbes).flatMap((paths) => {
    // A field that the schema declares and then drops on purpose does not accept just any value.
    const replaced = copyRow(value);
    for (const path of paths) getParent(replaced, path)[path.at(-1) as string] = new ArrayBuffer(0);
    return hasSameOutput(replaced) && hasSameOutput(copyRow(value, paths)) ? paths : [];
  });
}

/** Compares `probe` with two outputs for one value, except where those differ, as random IDs do. */
function isSameWhereStable(probe: unknown, first: unknown, second: unknown): boolean {
  if (!hasFields(probe) || !hasFields(first) || !hasFields(second))
    return isDeepStrictEqual(probe, first) || !isDeepStrictEqual(first, second);
  const keys = Object.keys({ ...probe, ...first });
  return keys.every((key) => isSameWhereStable(probe[key], first[key], second[key]));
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

/** Copies the containers of a row, without the fields at the paths `omitted`. */
export function copyRow(value: unknown, omitted: readonly Path[] = []): unknown {
  const copy = copyContainers(value);
  for (const path of omitted) Reflect.deleteProperty(getParent(copy, path), path.at(-1) as string);
  return copy;
}

function copyContainers(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(copyContainers);
  if (value instanceof Set) return new Set([...value].map(copyContainers));
  const copyEntry = ([key, item]: [unknown, unknown]) => [key, copyContainers(item)] as const;
  if (value instanceof Map) return new Map([...value].map(copyEntry));
  return hasFields(value) ? Object.fromEntries(Object.entries(value).map(copyEntry)) : value;
}

const getParent = (root: unknown, path: Path): Record<string, unknown> =>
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
