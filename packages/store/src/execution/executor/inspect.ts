import { anObject, aString, aUint8Array, checkArgument, withMethods } from "@octopii/common";
import { decodeStored } from "../../data/encoding/expiry.js";
import { decodeKey, getTableName } from "../../data/encoding/keys.js";
import type { EngineReader } from "../../data/engine/engine.js";
import { catalogKey, decodeCatalog } from "../../data/machine/catalog.js";
import type { ReadonlyDatabase } from "../../definition/context.js";
import type { ModuleDefinition } from "../../definition/definition.js";
import type { TypesOf } from "../../definition/store.js";
import type { Key } from "../../definition/table.js";
import { ReadView } from "./transaction.js";

/**
 * Returns a live, read-only view of the tables in an engine, for tests and tools. It has no limit
 * on reads and no clock, so it shows expired rows until the leader has deleted them.
 */
export function readTables<D extends ModuleDefinition>(
  definition: D,
  engine: EngineReader,
): ReadonlyDatabase<TypesOf<D>["tables"]> {
  checkArgument("readTables()", "definition.tables", definition?.tables, anObject);
  checkArgument("readTables()", "engine", engine, withMethods("an engine", "get", "range"));
  const source = {
    rows: engine,
    get catalog() {
      return decodeCatalog(engine.get(catalogKey));
    },
  };
  const view = new ReadView(source, 0, 0);
  const tables = Object.entries(definition.tables).map(([name, one]) => [
    name,
    view.table(name, one),
  ]);
  return Object.fromEntries(tables);
}

/** Decodes a row of an application's table, as an engine stores it, for tests and tools. */
export function decodeRow(
  rowKey: string,
  value: Uint8Array,
): { table: string; key: Key; value: unknown } {
  checkArgument("decodeRow()", "rowKey", rowKey, aString);
  checkArgument("decodeRow()", "value", value, aUint8Array);
  return { table: getTableName(rowKey), key: decodeKey(rowKey), value: decodeStored(value) };
}
