import type { ChangePosition, RowEdit, RowSelection } from "../../definition/admin.ts";
import { StoreError } from "../../definition/errors.ts";
import type { ImportBatch } from "../../definition/import.ts";
import type { Key } from "../../definition/table.ts";
import type { ReadTransaction } from "../../execution/executor/transaction.ts";
import { denyCommand, editCommand, importCommand } from "../../execution/requests/batch.ts";
import { listManifests } from "../../schema/manifest.ts";
import { RowError } from "../../schema/migration-errors.ts";
import type { Feature, StoreParts } from "../../schema/store-parts.ts";
import { checkImport } from "./check-import.ts";
import { editRows } from "./edit-rows.ts";
import { importRows } from "./import-rows.ts";
import { getOperatorTables } from "./operator-tables.ts";
import { readRowChanges } from "./read-row-changes.ts";
import { createRowReader, listStoredTables } from "./read-rows.ts";
import { withPendingMigration } from "./with-pending-migration.ts";

/**
 * Returns the commands and queries behind the rows of an `AdminClient`.
 * @param getFailure - See `SchemaMigrator.failure`.
 */
export function createAdminFeature(parts: StoreParts, getFailure: () => Error | null): Feature {
  const { definition, executor, releaseGate } = parts;
  const { version } = definition;
  const read = (view: ReadTransaction) => createRowReader(view, definition.tables);
  const getTables = (view: ReadTransaction) =>
    getOperatorTables([...listManifests(view), releaseGate.manifest], definition.tables);
  return {
    commands: {
      [denyCommand](_tx, [message, details]: [string, StoreError["details"]]) {
        throw new StoreError("OCTOPII_PERMISSION_DENIED", message, { details });
      },
      [editCommand]: (tx, edits: RowEdit[]) =>
        editRows(tx, withPendingMigration(tx, definition, getTables(tx)), edits),
      [importCommand]: (tx, batch: ImportBatch) =>
        importRows(tx, { tables: getTables(tx), version }, batch),
    },
    queries: {
      "$data.describe": (view) => {
        const failedRow = RowError.findRow(getFailure()?.cause);
        return {
          ...read(view).describe(listStoredTables(view.reader), getTables(view), definition),
          ...(failedRow && { failedRow }),
        };
      },
      "$data.measure": (view, [table, index, start]: [string, string?, string?]) =>
        read(view).measure(table, index, start),
      "$data.get": (view, [table, key]: [string, Key]) => read(view).get(table, key),
      "$data.page": (view, selection: RowSelection) => read(view).page(selection),
      "$data.changePage": (view, request: [string, ChangePosition]) =>
        readRowChanges(view, parts, request),
      "$data.checkImport": (view, batch: ImportBatch) =>
        checkImport(
          view,
          { tables: getTables(view), version },
          batch,
          executor.maxEntryBytes,
          parts.fileIndex.dryRun,
        ),
    },
  };
}
