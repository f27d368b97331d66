import { dropIndexes, type StoredIndex } from "../data/machine/catalog.ts";
import { updateCatalog } from "../data/tables/row-access.ts";
import { isStoreError } from "../definition/errors.ts";
import type { Transaction } from "../execution/executor/transaction.ts";

/**
 * Writes a row that only some of its table's indexes may reject. The others stay for as long as
 * possible, because the old code or the migration may read them. If `write` fails, this repeats it
 * without each of those, and then without all.
 * @returns Whether it has dropped an index.
 */
export function writeDespiteIndexes(
  tx: Transaction,
  table: string,
  isConstraint: (index: StoredIndex) => boolean,
  write: () => void,
): boolean {
  try {
    write();
    return false;
  } catch (error) {
    // The transaction is full, which is no reason to lose an index.
    if (isStoreError(error, "OCTOPII_TOO_LARGE") && tx.isLarge) throw error;
    const { indexes = [] } = tx.catalog.tables.get(table) ?? {};
    const ids = indexes.filter((index) => !isConstraint(index)).map(({ id }) => id);
    for (const dropped of [...ids.map((id) => [id]), ...(ids.length > 1 ? [ids] : [])]) {
      try {
        tx.attempt(() => {
          updateCatalog(tx, (catalog) => dropIndexes(catalog, (_, { id }) => dropped.includes(id)));
          write();
        });
        return true;
      } catch (cause) {
        if (dropped.length === ids.length) throw cause;
      }
    }
    throw error;
  }
}
