import { objectOrEmpty } from "@octopii/common";
import { getPrefixRange } from "../data/encoding/keys.js";
import { encodeValue, readValue } from "../data/encoding/values.js";
import type { Catalog, StoredBackfill } from "../data/machine/catalog.js";
import { getRowExpiry } from "../data/tables/expiries.js";
import { getProgressKey } from "../data/tables/index-entries.js";
import { inspectStoredRow } from "../data/tables/inspect-row.js";
import { addTable, updateCatalog } from "../data/tables/row-access.js";
import { writeRow } from "../data/tables/write-row.js";
import type { Tables } from "../definition/context.js";
import { isStoreError } from "../definition/errors.js";
import type { Transaction } from "../execution/executor/transaction.js";
import { readStepRows } from "./build-indexes.js";

/** Returns the first table whose backfill is unfinished. Only the last step sets `skippedRows`. */
export const findBackfill = ({ tables }: Catalog): string | undefined =>
  [...tables].find(([, { backfill }]) => backfill && backfill.skippedRows === undefined)?.[0];

/**
 * Runs one bounded step of a backfill, which writes the schema's defaults into the existing rows
 * that lack the listed fields. A step that fills its log entry does not save its position. The next
 * step reads the same rows again, and still makes progress, because it writes nothing for those
 * that now have the fields.
 */
export function backfillRows(tx: Transaction, tables: Tables): void {
  const table = findBackfill(tx.catalog);
  if (table === undefined) return;
  const backfill = tx.catalog.tables.get(table)?.backfill as StoredBackfill;
  const progressKey = getProgressKey(backfill.id);
  const [start, end] = getPrefixRange(table);
  let [from, skippedRows] = readValue<[string, number]>(tx.reader, progressKey) ?? [start, 0];
  const { rows, isAtEnd } = readStepRows(tx, from, end);
  for (const [rowKey, stored] of rows) {
    try {
      tx.attemptIfSpace(() => fillRow(tx, table, tables[table]?.schema, backfill, rowKey, stored));
    } catch (error) {
      if (isStoreError(error, "OCTOPII_NO_SPACE")) throw error;
      // The row may fit in the next step's empty transaction. Skip one that fails by itself, so
      // that it cannot block the backfill.
      if (isStoreError(error, "OCTOPII_TOO_LARGE") && tx.bytes > 0) return;
      skippedRows++;
    }
    if (tx.isLarge) return;
    from = `${rowKey}\0`;
  }
  tx.write(progressKey, isAtEnd ? undefined : encodeValue([from, skippedRows]));
  if (!isAtEnd) return;
  updateCatalog(tx, (catalog) => {
    addTable(catalog, table).backfill = { ...backfill, skippedRows };
  });
}

/** Adds the missing fields to a row, and keeps its other fields and its expiry. */
function fillRow(
  tx: Transaction,
  table: string,
  schema: Tables[string]["schema"],
  { fields }: StoredBackfill,
  rowKey: string,
  stored: Uint8Array,
): void {
  if (schema === undefined || getRowExpiry(tx, table, stored) <= tx.now) return;
  const structures = tx.getStructures(table);
  const row = structures.decode(stored) as Record<string, unknown>;
  const absent = fields.filter((field) => row[field] === undefined);
  if (absent.length === 0) return;
  // Decode a second copy, because a schema may change its argument.
  const { output, issues } = inspectStoredRow(table, schema, structures.decode(stored));
  if (issues.length > 0) throw new Error("The schema rejects the row.");
  const parsed = objectOrEmpty(output);
  const filled = absent.filter((field) => parsed[field] !== undefined);
  for (const field of filled) row[field] = parsed[field];
  if (filled.length > 0) writeRow(tx, table, rowKey, structures.encode(tx, rowKey, row));
}
