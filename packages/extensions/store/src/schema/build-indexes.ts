import { getPrefixRange } from "../data/encoding/keys.ts";
import { encodeValue, readValue } from "../data/encoding/values.ts";
import type { Catalog, StoredIndex } from "../data/machine/catalog.ts";
import { mayLackDefaults } from "../data/tables/defaults.ts";
import { getRowExpiry } from "../data/tables/expiries.ts";
import {
  type BuildProgress,
  findProblem,
  getIndexTable,
  getProblemKey,
  getProgressKey,
  readProblems,
  toIndexEntries,
  toPointer,
} from "../data/tables/index-entries.ts";
import { type RowAccess, updateCatalog } from "../data/tables/row-access.ts";
import { addEntries, writeRow } from "../data/tables/write-row.ts";
import type { Tables } from "../definition/context.ts";
import { isStoreError } from "../definition/errors.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import {
  maxStepReadBytes,
  maxStepRows,
  readStepRows,
  type StepBudget,
  tryFillRow,
} from "./backfill-rows.ts";

/** Lists the indexes that are not ready. */
export const listUnready = ({ tables }: Catalog): [table: string, index: StoredIndex][] =>
  [...tables].flatMap(([table, { indexes }]) =>
    indexes
      .filter(({ state }) => state !== "ready")
      .map((index): [string, StoredIndex] => [table, index]),
  );

/** Whether {@link buildIndexes} would change anything. */
export function hasIndexWork(access: RowAccess): boolean {
  const { catalog } = access;
  if (catalog.dropped.length > 0) return true;
  return listUnready(catalog).some(([table, index]) => {
    if (index.state === "building") return true;
    // A failed index can continue once the first row that blocked it is gone or can be indexed.
    const [first] = readProblems(access, table, index.id);
    return first === undefined || findProblem(access, table, index, first) === null;
  });
}

/**
 * Runs one bounded step of deleting removed indexes and building new ones. Ordinary writes update
 * an index from the moment it is declared, so the build needs only one pass over the existing rows,
 * and writes can continue between its steps.
 *
 * A row that cannot be indexed, such as a duplicate in a unique index, is recorded as a problem,
 * and the pass continues. The problems are retried after it. The index is `failed` while one
 * remains, and becomes `ready` once those rows have been changed or deleted.
 * @param tables - The leader's definitions, whose defaults the indexed rows get.
 * @returns Why the build has to wait for space, or null.
 */
export function buildIndexes(tx: Transaction, tables: Tables = {}): string | null {
  const [dropped] = tx.catalog.dropped;
  if (dropped !== undefined) deleteIndexRows(tx, dropped);
  const budget = { rows: maxStepRows, bytes: maxStepReadBytes };
  let noSpaceReason: string | null = null;
  const states = new Map<number, StoredIndex["state"]>();
  for (const [table, index] of listUnready(tx.catalog)) {
    if (tx.isLarge) break;
    try {
      const isScanned =
        index.state === "failed" ||
        tx.attemptIfSpace(() => scanRows(tx, table, index, budget, tables));
      const state = isScanned ? retryProblems(tx, table, index) : index.state;
      if (state !== index.state) states.set(index.id, state);
    } catch (error) {
      if (!isStoreError(error, "OCTOPII_NO_SPACE")) throw error;
      noSpaceReason = error.message;
    }
  }
  if (states.size > 0) setStates(tx, states);
  return noSpaceReason;
}

function deleteIndexRows(tx: Transaction, id: number): void {
  const keys: string[] = [];
  for (const [key] of tx.reader.range(...getPrefixRange(getIndexTable(id)), false))
    if (keys.push(key) === maxStepRows) break;
  for (const key of keys) {
    tx.write(key, undefined);
    if (tx.isLarge) return;
  }
  if (keys.length < maxStepRows) updateCatalog(tx, (catalog) => void catalog.dropped.shift());
}

/** Indexes the next rows of a table. Returns whether it has reached the end. */
function scanRows(
  tx: Transaction,
  table: string,
  index: StoredIndex,
  budget: StepBudget,
  tables: Tables,
): boolean {
  const { schema, release } = tables[table] ?? {};
  const mayFill = schema !== undefined && mayLackDefaults(tx, { table, schema, release });
  const progressKey = getProgressKey(index.id);
  const [start, end] = getPrefixRange(table);
  const before = readValue<BuildProgress>(tx.reader, progressKey);
  let { scannedRows, from } = before ?? { scannedRows: 0, from: start };
  let { rows, isAtEnd } = readStepRows(tx, from, end, budget);
  for (const [rowKey, old] of rows) {
    // An entry must match the stored row, or other code would not remove it with the row. So an
    // indexed default is written, not only added to the entry.
    const isFull =
      tx.isLarge || (mayFill && tryFillRow(tx, { table, rowKey, schema }, old, true) === "full");
    if (isFull || tx.isLarge) {
      isAtEnd = false;
      break;
    }
    const stored = mayFill ? tx.reader.get(rowKey) : old;
    if (!indexRow(tx, table, index, rowKey, stored)) {
      const pointer = toPointer(table, rowKey);
      tx.write(getProblemKey(index.id, pointer), Buffer.from(pointer, "latin1"));
    }
    scannedRows++;
    from = `${rowKey}\0`;
  }
  if (scannedRows > (before?.scannedRows ?? 0))
    tx.write(progressKey, encodeValue({ scannedRows, from } satisfies BuildProgress));
  return isAtEnd;
}

/** Returns false if the row is a duplicate, or has a value that cannot be indexed. */
function indexRow(
  tx: Transaction,
  table: string,
  index: StoredIndex,
  rowKey: string,
  stored: Uint8Array | undefined,
): boolean {
  if (stored === undefined) return true;
  // Delete an expired row instead of indexing it. Callers cannot see it, so it must not fail the
  // index as a duplicate.
  if (getRowExpiry(tx, table, stored) <= tx.now) {
    writeRow(tx, table, rowKey, undefined);
    return true;
  }
  const entries = toIndexEntries(
    table,
    index,
    rowKey,
    tx.getStructures(table).decodeOpaque(stored),
  );
  return !(entries instanceof Error) && addEntries(tx, table, index, rowKey, entries) === null;
}

/**
 * Retries the rows that the scan could not index, and stops at the first that still fails. Returns
 * the index's new state.
 */
function retryProblems(tx: Transaction, table: string, index: StoredIndex): StoredIndex["state"] {
  const rowKeys = readProblems(tx, table, index.id).take(maxStepRows).toArray();
  let readBytes = 0;
  for (const rowKey of rowKeys) {
    if (tx.isLarge || readBytes >= maxStepReadBytes) return index.state;
    const stored = tx.reader.get(rowKey);
    readBytes += stored?.length ?? 0;
    if (!indexRow(tx, table, index, rowKey, stored)) return "failed";
    tx.write(getProblemKey(index.id, toPointer(table, rowKey)), undefined);
  }
  return rowKeys.length < maxStepRows ? "ready" : index.state;
}

/**
 * Updates all states in one write of the catalog. A write per index could overflow the log entry.
 */
function setStates(tx: Transaction, states: ReadonlyMap<number, StoredIndex["state"]>): void {
  for (const [id, state] of states) if (state === "ready") tx.write(getProgressKey(id), undefined);
  updateCatalog(tx, (catalog) => {
    for (const [, index] of listUnready(catalog)) index.state = states.get(index.id) ?? index.state;
  });
}
