import { encodeKey, getTableName } from "../../data/encoding/keys.ts";
import { parseStoredRow } from "../../data/tables/defaults.ts";
import type { RowEdit } from "../../definition/admin.ts";
import type { TableDefinition } from "../../definition/define-table.ts";
import type { StoreDefinition } from "../../definition/definition.ts";
import type { ReadTransaction } from "../../execution/executor/transaction.ts";
import { MigrationPlan } from "../../schema/migration-plan.ts";
import { hasRowsCursor } from "../../schema/migration-run.ts";
import { isConverted, type RowsCursor } from "../../schema/row-conversion.ts";
import { readSchema } from "../../schema/stored-schema.ts";
import type { OperatorTables } from "./operator-tables.ts";

/**
 * Returns a function that finds the declarations for an edit. After a migration has failed, an
 * unconverted row must fit its `from`. With the current schema, the repaired row would have the new
 * format, and be converted again. A table in `from` can be repaired even if a module owns it.
 */
export function withPendingMigration(
  view: ReadTransaction,
  definition: StoreDefinition,
  tables: OperatorTables,
): (edit: RowEdit) => OperatorTables {
  const { version, cursor } = readSchema(view.reader) ?? { version: definition.version };
  if (version >= definition.version) return () => tables;
  const plan = new MigrationPlan(definition, version + 1);
  const readers = plan.findFirstReaders();
  const rowsCursor = hasRowsCursor(view) ? (cursor as RowsCursor) : undefined;
  return ({ table, key }) => {
    const from = readers.get(table)?.from.get(table);
    if (from === undefined) return tables;
    const next = plan.next.get(table) ?? { ...from, schema: undefined };
    const rowKey = encodeKey(table, key);
    const isNew = rowsCursor
      ? isConverted(rowsCursor, table, rowKey)
      : cursor !== undefined && !fits(view, rowKey, from) && fits(view, rowKey, next);
    return { [table]: isNew ? next : from };
  };
}

/**
 * The cursor of a `step` does not say which rows it has passed. But all rows have fit `from` before
 * the first step, so one that now fits only the next declaration is converted.
 */
function fits(view: ReadTransaction, rowKey: string, { schema }: TableDefinition): boolean {
  const stored = view.reader.get(rowKey);
  if (stored === undefined || schema === undefined) return true;
  const row = view.getStructures(getTableName(rowKey)).decode(stored);
  return parseStoredRow(schema, row).issues.length === 0;
}
