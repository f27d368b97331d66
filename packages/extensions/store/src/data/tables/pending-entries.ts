import { createTooLargeError, StoreError } from "../../definition/errors.ts";
import { endOfKeys } from "../encoding/keys.ts";
import type { StoredIndex } from "../machine/catalog.ts";
import { awaitRow, type FilledRow, fillDefaults, getBackfill } from "./defaults.ts";
import {
  encodeValues,
  formatRowKey,
  isExclusive,
  isPresent,
  listClaims,
  listEntries,
  toRowKey,
} from "./index-entries.ts";
import { hasSameBytes } from "./inspect-row.ts";
import { hasUnknownValue, mayHaveDefault } from "./may-have-default.ts";
import type { RowAccess, RowTarget, TableTarget } from "./row-access.ts";

// An index lists a row that lacks a new default under a missing value, until a backfill writes the
// default. These checks make a call wait if such a row would change its result. Other calls go on.

/**
 * How many rows with a missing value a call examines, in about a millisecond. They cannot rule out
 * a default in the others, which may be another variant of a union, so beyond them it waits.
 */
const maxExaminedRows = 256;
/** The limit if the fields have no default. Only a refinement that changes its row can fill one. */
const maxSampledRows = 8;

/**
 * Checks a read of the entries that start with `prefix`, in which null stands for a missing value.
 * @throws {StoreError} `INDEX_NOT_READY`.
 */
export function expectEntries(
  access: RowAccess,
  target: TableTarget,
  index: StoredIndex,
  prefix: readonly unknown[],
): void {
  const { table } = target;
  const { skippedRows, hasEntries } = getBackfill(access, target) ?? {};
  if (skippedRows === 0 || hasEntries || !access.mayWait) return;
  // No caller has seen a random value that is not written yet, so it cannot name one row by it.
  const namesRow = prefix.length === index.fields.length && isExclusive(index, prefix);
  const matchesVolatile = skippedRows === undefined && !namesRow;
  const rowKey = findPendingRow(access, target, index, prefix, { matchesVolatile, isRead: true });
  if (rowKey === undefined) return;
  if (skippedRows === undefined)
    throw awaitRow(access, rowKey, `Index ${index.name} needs a new default`);
  const message = `Index ${index.name} of table ${table} lacks row ${formatRowKey(rowKey)}, because its new default is a duplicate, makes it too large, or cannot be computed while the schema rejects the row. Give such rows a value of their own, repair them, or delete them.`;
  const details = { table, index: index.name, state: "failed" };
  throw new StoreError("OCTOPII_STORE_INDEX_NOT_READY", message, { details });
}

/**
 * Checks a write of `row`. An older row may have the same unique values once it has its defaults.
 * @throws {StoreError} `INDEX_NOT_READY`.
 */
export function expectUnclaimed(access: RowAccess, target: RowTarget, row: unknown): void {
  const { table, rowKey, schema } = target;
  const { skippedRows, hasEntries } = getBackfill(access, target) ?? {};
  if (skippedRows !== undefined || hasEntries || !access.mayWait) return;
  const search = { matchesVolatile: false, isRead: false };
  for (const index of access.catalog.tables.get(table)?.indexes ?? []) {
    if (!index.isUnique || index.state !== "ready") continue;
    const stored = isPresent(access, rowKey) ? access.reader.get(rowKey) : undefined;
    const before = stored && fillDefaults(schema, access.getStructures(table), stored).row;
    for (const [, values] of listClaims(table, index, rowKey, row, before)) {
      const rival = findPendingRow(access, target, index, values, search);
      if (rival !== undefined)
        throw awaitRow(access, rival, `Index ${index.name} needs a new default`);
    }
  }
}

/**
 * Returns the key of a row whose default may move it into, within or out of the selected entries.
 * Such a row is listed under `prefix` with some of its values, or the next field, missing.
 * @param search - Whether a volatile default counts as equal to any value. In a read, an unknown
 *   one does too.
 * @param head - The values under which to search, with null for a missing one.
 */
function findPendingRow(
  access: RowAccess,
  target: TableTarget,
  index: StoredIndex,
  prefix: readonly unknown[],
  search: { readonly matchesVolatile: boolean; readonly isRead: boolean },
  head: readonly unknown[] = [],
): string | undefined {
  const { table, schema } = target;
  const isSelected = (row: FilledRow, values: unknown[]): boolean => {
    const isVolatile = (at: number): boolean => {
      const names = index.fields[at]?.replace("[]", "").split(".");
      return row.added.some((one) => one.isVolatile && names?.includes(one.name));
    };
    let isMoved = false;
    for (const [at, listed] of head.entries()) {
      const wanted = prefix[at] ?? null;
      if (listed !== null) continue;
      const matches = isVolatile(at) ? search.matchesVolatile : wanted === null;
      if (search.isRead && hasUnknownValue(schema, row, index.fields[at] as string)) isMoved = true;
      else if (values[at] !== null && (matches || hasSameBytes(wanted, values[at]))) isMoved = true;
      else if (wanted !== null) return false;
    }
    return isMoved;
  };
  if (head.includes(null)) {
    const from = encodeValues(table, index, head);
    const mayBeFilled = (field: string, at: number) =>
      head[at] === null && mayHaveDefault(schema, field);
    let sampled = 0;
    for (const [, pointer] of access.reader.range(from, from + endOfKeys, false)) {
      sampled++;
      if (head.length < prefix.length) break;
      const rowKey = toRowKey(table, pointer);
      if (sampled > maxSampledRows && !index.fields.some(mayBeFilled)) break;
      if (sampled > maxExaminedRows) {
        if (getBackfill(access, target)?.skippedRows === undefined) return rowKey;
        // The backfill has ended, so waiting is of no use. Search on for the rows that it skipped.
        if (--access.rowsLeft < 0) {
          throw createTooLargeError(
            `Index ${index.name} of table ${table} has too many missing values to search for the rows that the backfill skipped. Repair those rows, and deploy another schema or version.`,
          );
        }
      }
      const stored = access.reader.get(rowKey) as Uint8Array;
      const filled = fillDefaults(schema, access.getStructures(table), stored);
      if (filled.isValid && filled.added.length === 0) continue;
      for (const values of listEntries(table, index, rowKey, filled.row).values())
        if (isSelected(filled, values)) return rowKey;
    }
    if (sampled === 0) return undefined;
  }
  if (head.length > prefix.length || head.length === index.fields.length) return undefined;
  for (const value of new Set([prefix[head.length] ?? null, null])) {
    const rowKey = findPendingRow(access, target, index, prefix, search, [...head, value]);
    if (rowKey !== undefined) return rowKey;
  }
  return undefined;
}
