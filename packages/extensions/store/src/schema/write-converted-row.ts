import { encodeKey } from "../data/encoding/keys.ts";
import type { StoredIndex } from "../data/machine/catalog.ts";
import { findOwner, getProblemKey, listClaims, toPointer } from "../data/tables/index-entries.ts";
import { addTable, updateCatalog } from "../data/tables/row-access.ts";
import { addEntries } from "../data/tables/write-row.ts";
import { StoreRejection, type UniqueViolation } from "../definition/errors.ts";
import type { Transaction } from "../execution/executor/transaction.ts";

/**
 * Writes a row of a table that is converted in the order of its keys. Its new values need only be
 * unique among the converted rows, or `rank + 1` would collide with the next row's old rank.
 *
 * A later row therefore gives up its entries. It becomes a problem of a `failed` index, like a
 * duplicate that a build has found, so that no write removes an entry that another row now has. It
 * gets its entries back when it is converted, and the next build step makes the index ready.
 * @throws if an earlier row has one of the unique values.
 */
export function writeConvertedRow(
  tx: Transaction,
  table: string,
  rowKey: string,
  write: () => void,
): void {
  for (;;) {
    try {
      write();
      break;
    } catch (error) {
      if (!(error instanceof StoreRejection) || error.code !== "UNIQUE_VIOLATION") throw error;
      const other = encodeKey(table, (error.data as UniqueViolation).key);
      if (other < rowKey || !releaseClaims(tx, table, other)) throw error;
    }
  }
  // The write has added no entry for a value that the row had before.
  for (const index of listUnique(tx, table)) {
    const problemKey = getProblemKey(index.id, toPointer(table, rowKey));
    if (index.state === "ready" || tx.reader.get(problemKey, true) === undefined) continue;
    const claims = new Map(readClaims(tx, table, index, rowKey));
    if (addEntries(tx, table, index, rowKey, claims) !== null)
      throw new Error(
        `Another row of table ${table} has its values of the unique index ${index.name}`,
      );
    tx.write(problemKey, undefined);
  }
}

/** Deletes a row's entries with unique values. Returns whether it had any. */
function releaseClaims(tx: Transaction, table: string, rowKey: string): boolean {
  const pointer = toPointer(table, rowKey);
  const { writeCount } = tx;
  for (const index of listUnique(tx, table))
    for (const [entryKey] of readClaims(tx, table, index, rowKey)) {
      if (findOwner(tx, table, entryKey) !== rowKey) continue;
      tx.write(entryKey, undefined);
      tx.write(getProblemKey(index.id, pointer), Buffer.from(pointer, "latin1"));
    }
  if (tx.writeCount === writeCount) return false;
  const isReady = ({ isUnique, state }: StoredIndex) => isUnique && state === "ready";
  if (listUnique(tx, table).some(isReady))
    updateCatalog(tx, (catalog) => {
      for (const index of addTable(catalog, table).indexes.filter(isReady)) index.state = "failed";
    });
  return true;
}

const listUnique = ({ catalog }: Transaction, table: string): StoredIndex[] =>
  catalog.tables.get(table)?.indexes.filter(({ isUnique }) => isUnique) ?? [];

function readClaims(tx: Transaction, table: string, index: StoredIndex, rowKey: string) {
  const stored = tx.reader.get(rowKey);
  return listClaims(table, index, rowKey, stored && tx.getStructures(table).decodeOpaque(stored));
}
