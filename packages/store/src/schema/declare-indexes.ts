import type { EngineReader } from "../data/engine/engine.js";
import { type Catalog, findIndex, isSameIndex } from "../data/machine/catalog.js";
import { addTable, type RowAccess, updateCatalog } from "../data/tables/row-access.js";
import type { Tables } from "../definition/context.js";
import type { Release } from "./release.js";
import { isNewer } from "./release-history.js";

/** Whether a newer release than this one has declared its indexes. */
export const isCatalogNewer = (catalog: Catalog, release: Release, rows: EngineReader): boolean =>
  catalog.release !== undefined && isNewer(catalog.release, release, rows);

/** Whether the cluster has every index that this code declares, in any state. */
export const hasIndexes = (catalog: Catalog, tables: Tables): boolean =>
  Object.entries(tables).every(([name, { indexes }]) =>
    indexes.every((index) => findIndex(catalog, name, index) !== undefined),
  );

/**
 * Adds the missing indexes of a leader's code to the catalog.
 * @param owner - The leader's release, which also removes the indexes that it does not declare.
 *   Pass null if older code leads during a deploy, so that the newer code's indexes are kept.
 */
export function declareIndexes(access: RowAccess, tables: Tables, owner: Release | null): void {
  updateCatalog(access, (catalog) => {
    for (const [name, { indexes }] of Object.entries(tables))
      for (const index of indexes) {
        const stored = findIndex(catalog, name, index);
        if (stored === undefined)
          addTable(catalog, name).indexes.push({
            ...index,
            id: catalog.nextId++,
            state: "building",
          });
        else if (owner !== null) Object.assign(stored, { name: index.name });
      }
    if (owner === null || catalog.nextId === 1) return;
    removeUndeclared(catalog, tables);
    catalog.release = owner;
  });
}

/** Stops maintaining the indexes that `tables` lacks, and marks their rows for deletion. */
export function removeUndeclared(catalog: Catalog, tables: Tables): void {
  for (const [name, table] of catalog.tables)
    table.indexes = table.indexes.filter((stored) => {
      const isDeclared = tables[name]?.indexes.some((index) => isSameIndex(index, stored));
      if (isDeclared !== true) catalog.dropped.push(stored.id);
      return isDeclared;
    });
}
