import { encodeKey } from "../../data/encoding/keys.ts";
import type { RowEdit } from "../../definition/admin.ts";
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
    // Only the operator knows whether a `step` has passed the row, and so which format it needs.
    if (cursor !== undefined && rowsCursor === undefined)
      return { [table]: { ...from, schema: undefined } };
    const isNew = rowsCursor && isConverted(rowsCursor, table, encodeKey(table, key));
    return { [table]: isNew ? (plan.next.get(table) ?? { ...from, schema: undefined }) : from };
  };
}
