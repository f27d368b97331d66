import type { RowEdit, RowSelection, StoreDescription } from "../../definition/admin.js";
import type { Key } from "../../definition/table.js";
import type { ReadTransaction } from "../../execution/executor/transaction.js";
import { editCommand } from "../../execution/requests/batch.js";
import type { Feature, StoreParts } from "../../schema/store-parts.js";
import { checkEdits, editRows } from "./edit-rows.js";
import { createRowReader, listStoredTables } from "./read-rows.js";

/** Returns the commands and queries behind the rows of an `AdminClient`. */
export function createAdminFeature({ definition, executor }: StoreParts): Feature {
  const { name, tables, commands, queries } = definition;
  const read = (view: ReadTransaction) => createRowReader(view, tables);
  return {
    commands: { [editCommand]: (tx, edits: RowEdit[]) => editRows(tx, tables, edits) },
    queries: {
      "$data.describe": (view): StoreDescription => ({
        name,
        revision: view.revision,
        tables: read(view).describe(
          [...Object.keys(tables), ...listStoredTables(view.reader)],
          tables,
        ),
        commands: Object.keys(commands).sort(),
        queries: Object.keys(queries).sort(),
      }),
      "$data.measure": (view, [table, index, start]: [string, string?, string?]) =>
        read(view).measure(table, index, start),
      "$data.get": (view, [table, key]: [string, Key]) => read(view).get(table, key),
      "$data.scan": (view, selection: RowSelection) => read(view).scan(selection),
      "$data.check": (view, edits: RowEdit[]) =>
        checkEdits(view, tables, edits, executor.maxEntryBytes),
    },
  };
}
