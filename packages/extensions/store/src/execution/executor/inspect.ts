import { decodeKey, getTableName } from "../../data/encoding/keys.ts";
import { readStructures } from "../../data/encoding/structures.ts";
import type { EngineReader } from "../../data/engine/engine.ts";
import { catalogKey, decodeCatalog } from "../../data/machine/catalog.ts";
import type { ReadonlyDatabase } from "../../definition/context.ts";
import type { ModuleDefinition } from "../../definition/definition.ts";
import type { TypesOf } from "../../definition/store.ts";
import type { Key } from "../../definition/table.ts";
import { ReadTransaction } from "./transaction.ts";

/**
 * Returns a live, read-only view of the tables in an engine, for tests and tools. It has no limit
 * on reads and no clock, so it shows expired rows until the leader has deleted them.
 */
export function readTables<D extends ModuleDefinition>(
  definition: D,
  engine: EngineReader,
): ReadonlyDatabase<TypesOf<D>["tables"]> {
  const source = {
    rows: engine,
    get catalog() {
      return decodeCatalog(engine.get(catalogKey));
    },
  };
  // The time and the revision are 0. At that time, no row has expired.
  const view = new ReadTransaction(source, 0, 0);
  const tables = Object.entries(definition.tables).map(([name, one]) => [
    name,
    view.table(name, one),
  ]);
  return Object.fromEntries(tables);
}

/**
 * Decodes a row of an application's table, for tests and tools.
 * @param engine - The engine that stores the row, and with it the names of the row's fields.
 */
export function decodeRow(
  engine: EngineReader,
  rowKey: string,
  value: Uint8Array,
): { table: string; key: Key; value: unknown } {
  const table = getTableName(rowKey);
  return { table, key: decodeKey(rowKey), value: readStructures(engine, table).decode(value) };
}
