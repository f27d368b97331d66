import { anObject, aString, aUint8Array, checkArgument, withMethods } from "@octopii/common";
import type { ReadonlyDatabase } from "../definition/context.js";
import type { ModuleDefinition } from "../definition/definition.js";
import type { TypesOf } from "../definition/store.js";
import type { Key } from "../definition/table.js";
import { decodeKey, getTableName } from "../encoding/keys.js";
import { decodeValue } from "../encoding/values.js";
import type { EngineReader } from "../engine/engine.js";
import { ReadView } from "./transaction.js";

/** Returns a live, read-only view of the tables in an engine, for tests and tools. */
export function readTables<D extends ModuleDefinition>(
  definition: D,
  engine: EngineReader,
): ReadonlyDatabase<TypesOf<D>["tables"]> {
  checkArgument("readTables()", "definition.tables", definition?.tables, anObject);
  checkArgument("readTables()", "engine", engine, withMethods("an engine", "get", "range"));
  const view = new ReadView(engine, 0, 0);
  const tables = Object.keys(definition.tables).map((name) => [name, view.table(name)]);
  return Object.fromEntries(tables);
}

/** Decodes a row of an application's table, as an engine stores it, for tests and tools. */
export function decodeRow(
  rowKey: string,
  value: Uint8Array,
): { table: string; key: Key; value: unknown } {
  checkArgument("decodeRow()", "rowKey", rowKey, aString);
  checkArgument("decodeRow()", "value", value, aUint8Array);
  return { table: getTableName(rowKey), key: decodeKey(rowKey), value: decodeValue(value) };
}
