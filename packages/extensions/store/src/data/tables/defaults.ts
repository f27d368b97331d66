import { types } from "node:util";
import { getTemporalType, type Issue, type Path } from "@octopii/common";
import { forbidPromises, hasFields, isKept } from "@octopii/machine-common";
import type { StandardSchema } from "@octopii/rpc";
import { StoreError } from "../../definition/errors.ts";
import { runSchema } from "../../definition/validate.ts";
import { getTableName } from "../encoding/keys.ts";
import type { Structures } from "../encoding/structures.ts";
import { decodeValue, encodeValue } from "../encoding/values.ts";
import type { StoredBackfill } from "../machine/catalog.ts";
import { hashRowSchema } from "./hash-schema.ts";
import { getProgressKey } from "./index-entries.ts";
import { hasSameBytes, isList, listStripped } from "./inspect-row.ts";
import { parseRejectedRow } from "./parse-rejected-row.ts";
import {
  addTable,
  type RowAccess,
  type RowTarget,
  type TableTarget,
  updateCatalog,
} from "./row-access.ts";
import { hasSameValues } from "./validate-row.ts";

// A write stores the schema's output, so only a row that other code has written can lack a default.
// Until a backfill has written those rows, each read adds their defaults.
//
// A read cannot add a default that differs on each call, such as a random ID, because the next read
// would return another value. The call waits instead, while the leader writes its rows.

/** A stored row, decoded and with the defaults that it lacked. */
export interface FilledRow {
  readonly row: unknown;
  readonly added: readonly AddedField[];
  /** Undefined if the schema has rejected the row, and its library cannot tell the defaults. */
  readonly output: unknown;
  readonly isValid: boolean;
}

interface AddedField {
  readonly path: Path;
  /** The row, or an object in it. */
  readonly parent: Record<string, unknown>;
  readonly name: string;
  readonly value: unknown;
  isVolatile: boolean;
}

/** The most rows that one attempt of a call asks the leader to write. */
export const maxAwaitedRows = 500;
/** Enough runs of a schema to notice a default that is drawn from only two values. */
const probes = 32;
const volatile = Symbol("volatile");
/** For each schema, the last default of each field's name, or `volatile`. */
const knownDefaults = new WeakMap<StandardSchema, Map<string, unknown>>();

/** Returns a table's backfill, if it writes the defaults of this schema. */
export function getBackfill(
  { catalog }: RowAccess,
  { table, schema, release }: TableTarget,
): StoredBackfill | undefined {
  const backfill = catalog.tables.get(table)?.backfill;
  return backfill?.fields[0] === hashRowSchema(schema, release) ? backfill : undefined;
}

let lastMatch: { fields: readonly string[]; target: TableTarget } | undefined;

/** Whether a row may lack a default of the schema. */
export function mayLackDefaults(access: RowAccess, target: TableTarget): boolean {
  const backfill = access.catalog.tables.get(target.table)?.backfill;
  if (backfill?.skippedRows !== 0 || backfill.isPartial) return true;
  // Every read and write comes here, so avoid comparing the hashes each time.
  const last = backfill.fields === lastMatch?.fields ? lastMatch.target : undefined;
  if (last?.schema === target.schema && last.release === target.release) return false;
  if (getBackfill(access, target) === undefined) return true;
  lastMatch = { fields: backfill.fields, target };
  return false;
}

/** Starts a table's backfill again, after a write that has bypassed the schema. */
export function restartBackfill(access: RowAccess, table: string): void {
  const { id, fields, isPartial, hasEntries, skippedRows } =
    access.catalog.tables.get(table)?.backfill ?? {};
  if (id === undefined || fields === undefined) return;
  if (skippedRows !== undefined || hasEntries)
    updateCatalog(access, (catalog) => {
      if (skippedRows === undefined) catalog.dropped.push(id);
      addTable(catalog, table).backfill = {
        id: catalog.nextId++,
        fields,
        ...(isPartial && { isPartial }),
      };
    });
  else if (access.reader.get(getProgressKey(id), true)) access.write(getProgressKey(id), undefined);
}

/** Decodes a row and adds its missing defaults, also if the schema rejects it. */
export function fillDefaults(
  schema: StandardSchema,
  structures: Structures,
  stored: Uint8Array,
): FilledRow {
  const row = structures.decode(stored);
  // The schema gets a copy of its own, because it may change its argument.
  const list = () => listMissing(schema, row, () => structures.decode(stored));
  const filled = list();
  const { added } = filled;
  if (added.length === 0) return filled;
  const known = knownDefaults.getOrInsertComputed(schema, () => new Map<string, unknown>());
  for (const [position, field] of added.entries()) {
    const { name, value } = field;
    const last = known.get(name);
    if (last !== volatile && !hasSameBytes(last, value)) {
      let isVolatile = mayBeTime(value);
      for (let left = last === undefined ? probes : 1; left > 0 && !isVolatile; left--)
        isVolatile = !hasSameBytes(list().added[position]?.value, value);
      known.set(name, isVolatile ? volatile : copyValue(value));
    }
    field.isVolatile = known.get(name) === volatile;
  }
  for (const { parent, name, value } of added) parent[name] = value;
  return filled;
}

/**
 * Decodes a row for a handler. If a volatile default is missing, the call fails with `waitError`,
 * but only after the handler has returned, so that one request covers all the rows that it reads.
 * @param mayWait - If false, such a default is left out.
 */
export function readWithDefaults(
  access: RowAccess,
  target: RowTarget,
  stored: Uint8Array,
  mayWait: boolean,
): unknown {
  const filled = fillDefaults(target.schema, access.getStructures(target.table), stored);
  for (const { parent, name, isVolatile } of filled.added) {
    if (!isVolatile) continue;
    // A backfill that has ended without writing every row will not write this one either.
    if (!mayWait || getBackfill(access, target)?.skippedRows) {
      delete parent[name];
      continue;
    }
    awaitRow(access, target.rowKey, `The default of ${name} differs on each call`);
  }
  return filled.row;
}

/**
 * Makes the running call wait, as it does for the build of an index, and has the leader write the
 * row. Returns the error with which this attempt fails, even if the handler catches it.
 */
export function awaitRow(access: RowAccess, rowKey: string, cause: string): Error {
  access.awaitedRows ??= new Set();
  if (access.awaitedRows.size < maxAwaitedRows) access.awaitedRows.add(rowKey);
  const table = getTableName(rowKey);
  const message = `${cause}, and the leader has not written it to the older rows of table ${table} yet. Retry later.`;
  const details = { table, state: "building" };
  access.waitError ??= new StoreError("OCTOPII_STORE_INDEX_NOT_READY", message, { details });
  return access.waitError;
}

/** Zod turns a refinement's exception into a promise, which must not fail the handler. */
function tryToRun<Result>(run: () => Result): Result | undefined {
  try {
    return forbidPromises(run, (problem) => new Error(problem));
  } catch {
    return undefined;
  }
}

/** Runs a schema. An exception counts as an issue of the whole row. */
export const parseStoredRow = (
  schema: StandardSchema,
  row: unknown,
): { output: unknown; issues: readonly Issue[] } =>
  tryToRun(() => runSchema("Table", schema, row)) ?? {
    output: undefined,
    issues: [{ path: [], message: "The schema throws" }],
  };

function listMissing(schema: StandardSchema, row: unknown, decode: () => unknown): FilledRow {
  const { output: valid, issues } = parseStoredRow(schema, decode());
  const isValid = issues.length === 0;
  const output = isValid ? valid : tryToRun(() => parseRejectedRow(schema, decode()));
  const missing: AddedField[] = [];
  try {
    collectMissing(row, output, [], missing);
  } catch {
    // A default is not plain data, so no write can store it.
    return { row, added: [], output: undefined, isValid: false };
  }
  if (isValid) return { row, added: missing, output, isValid };
  // A missing field with an issue is required. Its output, such as a coerced NaN, is no default.
  const toText = (path: Path): string =>
    path.map((key) => (typeof key === "string" ? `${key}\0` : "")).join("");
  const rejected = issues.map(({ path }) => toText(path));
  const isDefault = ({ path }: AddedField) => !rejected.some((one) => one.startsWith(toText(path)));
  return { row, added: missing.filter(isDefault), output, isValid };
}

/** Collects the fields, at any depth, that `output` has and `stored` lacks. */
function collectMissing(stored: unknown, output: unknown, path: Path, missing: AddedField[]): void {
  if (typeof stored !== "object") return;
  if (isList(stored) && isList(output)) {
    const [before, after] = [[...stored.values()], [...output.values()]];
    // A schema may sort or filter a list. An item would then get the fields of another one.
    const isInOrder =
      before.length === after.length &&
      before.every((item, at) => hasSameValues(item, after[at])) &&
      (isKept(before, after) || listStripped(before, after).length > 0);
    if (isInOrder)
      for (const [at, item] of before.entries())
        collectMissing(item, after[at], [...path, at], missing);
  } else if (hasFields(stored) && hasFields(output) && !isList(stored) && !isList(output))
    for (const [name, value] of Object.entries(output)) {
      if (value === undefined || name === "__proto__") continue;
      const field = Object.hasOwn(stored, name) ? stored[name] : undefined;
      if (typeof field === "object") collectMissing(field, value, [...path, name], missing);
      else if (field === undefined)
        missing.push({
          path: [...path, name],
          parent: stored,
          name,
          value: copyValue(value),
          isVolatile: false,
        });
    }
}

/** Some libraries return the same default object each time, and a handler may change its row. */
const copyValue = (value: unknown): unknown =>
  typeof value === "object" || typeof value === "function"
    ? decodeValue(encodeValue(value))
    : value;

/**
 * A default that reads the clock has the same value in all probes, so any value that looks like a
 * time counts as volatile. For a constant, that only means that it is written earlier.
 */
function mayBeTime(value: unknown): boolean {
  if (typeof value === "string") return /\d{4}-\d\d|\d\d:\d\d|\d\/\d{4}|\d{10}/.test(value);
  if (typeof value === "number" || typeof value === "bigint") return value >= 1e9;
  if (getTemporalType(value) !== undefined) return getTemporalType(value) !== "Duration";
  return types.isDate(value) || (hasFields(value) && Object.values(value).some(mayBeTime));
}
