import { isDeepStrictEqual } from "node:util";
import type { StandardSchema } from "@octopii/rpc";
import { StoreError } from "../../definition/errors.js";
import { endOfKeys } from "../encoding/keys.js";
import type { StoredIndex } from "../machine/catalog.js";
import { createBackfillError, fillDefaults, getBackfill } from "./defaults.js";
import {
  encodeValues,
  formatRowKey,
  isExclusive,
  isPresent,
  toIndexEntries,
  toRowKey,
} from "./index-entries.js";
import type { RowAccess } from "./row-access.js";

// An index lists a row that lacks a new default under a missing value, until a backfill writes the
// default. These checks make a call wait if such a row would change its result. Other calls go on.

interface Target {
  readonly table: string;
  readonly schema: StandardSchema;
}

/** More than one, because a row may be invalid, or be a variant of a union without the default. */
const maxSampledRows = 8;

/**
 * Checks a read of the entries that start with `prefix`, in which null stands for a missing value.
 * @throws {StoreError} `INDEX_NOT_READY`.
 */
export function expectEntries(
  access: RowAccess,
  target: Target,
  index: StoredIndex,
  prefix: readonly unknown[],
): void {
  const { table, schema } = target;
  const skippedRows = getBackfill(access, table, schema)?.skippedRows;
  if (skippedRows === 0 || !access.mayWait) return;
  const rowKey = findPendingRow(access, target, index, prefix, skippedRows === undefined);
  if (rowKey === undefined) return;
  if (skippedRows === undefined)
    throw createBackfillError(table, `Index ${index.name} needs a new default`, index.name);
  const message = `Index ${index.name} of table ${table} lacks row ${formatRowKey(rowKey)}, because its new default is a duplicate or makes it too large. Give such rows a value of their own, or delete them.`;
  const details = { table, index: index.name, state: "failed" };
  throw new StoreError("OCTOPII_STORE_INDEX_NOT_READY", message, { details });
}

/**
 * Checks a write of `row`. An older row may have the same unique values once it has its defaults.
 * @throws {StoreError} `INDEX_NOT_READY`, as the `waitError`.
 */
export function expectUnclaimed(
  access: RowAccess,
  target: Target,
  rowKey: string,
  row: unknown,
): void {
  const { table, schema } = target;
  if (!access.mayWait || getBackfill(access, table, schema)?.skippedRows !== undefined) return;
  for (const index of access.catalog.tables.get(table)?.indexes ?? []) {
    if (!index.isUnique || index.state !== "ready") continue;
    const stored = isPresent(access, rowKey) ? access.reader.get(rowKey) : undefined;
    const before = stored && fillDefaults(schema, access.getStructures(table), stored)?.row;
    const held = listEntries(table, index, rowKey, before);
    for (const [key, values] of listEntries(table, index, rowKey, row)) {
      if (held.has(key) || !isExclusive(index, values)) continue;
      if (findPendingRow(access, target, index, values, false) === undefined) continue;
      access.waitError = createBackfillError(table, `Index ${index.name} needs a new default`);
      throw access.waitError;
    }
  }
}

/**
 * Samples the rows with a missing value in each field of `prefix`, and in the next field. Returns
 * the key of one whose default moves it into, within or out of the selected entries.
 * @param matchesVolatile - Whether a volatile default counts as equal to any value.
 */
function findPendingRow(
  access: RowAccess,
  { table, schema }: Target,
  index: StoredIndex,
  prefix: readonly unknown[],
  matchesVolatile: boolean,
): string | undefined {
  for (let at = 0; at <= prefix.length && at < index.fields.length; at++) {
    const from = encodeValues(table, index, [...prefix.slice(0, at), null]);
    let left = maxSampledRows;
    for (const [, pointer] of access.reader.range(from, from + endOfKeys, false)) {
      if (left-- === 0) break;
      const rowKey = toRowKey(table, pointer);
      const stored = access.reader.get(rowKey) as Uint8Array;
      const filled = fillDefaults(schema, access.getStructures(table), stored);
      const names = index.fields[at]?.replace("[]", "").split(".");
      const isVolatile = filled?.added.some((one) => one.isVolatile && names?.includes(one.name));
      if (!filled?.added.length || (isVolatile && !matchesVolatile)) continue;
      const matchesAny = isVolatile || (prefix[at] ?? null) === null;
      for (const { [at]: value } of listEntries(table, index, rowKey, filled.row).values())
        if (value !== null && (matchesAny || isDeepStrictEqual(prefix[at], value))) return rowKey;
    }
  }
  return undefined;
}

function listEntries(table: string, index: StoredIndex, rowKey: string, row: unknown) {
  const entries = row === undefined ? undefined : toIndexEntries(table, index, rowKey, row);
  return entries instanceof Map ? entries : new Map<string, unknown[]>();
}
