import {
  anObject,
  anything,
  aString,
  boolean,
  findOptionsError,
  rule,
  shorten,
} from "@octopii/common";
import { isSameValue } from "@octopii/machine-common";
import { formatKey } from "../../data/encoding/keys.ts";
import { restartBackfill } from "../../data/tables/defaults.ts";
import type { RowEdit } from "../../definition/admin.ts";
import type { Tables } from "../../definition/context.ts";
import {
  createInputError,
  isStoreError,
  StoreError,
  StoreRejection,
} from "../../definition/errors.ts";
import { aTtl } from "../../definition/rules.ts";
import type { Key } from "../../definition/table.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import type { OperatorTables } from "./operator-tables.ts";
import { createRowReader } from "./read-rows.ts";
import { toExpiry } from "./row-expiry.ts";
import { writeAsOperator } from "./write-as-operator.ts";

const maxEdits = 1_000;
const editRules = {
  table: aString,
  key: anything,
  value: anything,
  ttlMs: aTtl,
  expiresAt: rule("a time", (value) => typeof value === "number" && !Number.isNaN(value)),
  hasDefaultTtl: boolean,
  expected: anObject,
  skipSchema: boolean,
  allowMissingFiles: boolean,
};

/**
 * Implements `AdminClient.edit`. The caller rolls back if it throws.
 * @param getTables - Returns the declarations that apply to an edit.
 */
export function editRows(
  tx: Transaction,
  getTables: (edit: RowEdit) => OperatorTables,
  edits: readonly RowEdit[],
): number {
  validateList(edits);
  const { writeCount } = tx;
  for (const [position, edit] of edits.entries()) {
    try {
      validateOptions(edit);
      const tables = getTables(edit);
      validateEdit(tx, tables, edit);
      const { table, key, expected } = edit;
      const value = expected && tx.table<unknown, Key>(table).get(key);
      if (expected !== undefined && !isSameValue(value, expected.value)) {
        const message = `Row ${formatKey(key)} of table ${table} does not have the expected value. Read it again.`;
        throw new StoreRejection("CONDITION_FAILED", { position, value }, message);
      }
      applyEdit(tx, tables, edit);
    } catch (error) {
      if (!isStoreError(error, "OCTOPII_STORE_INVALID_VALUE")) throw error;
      const message = `Row ${formatKey(edit.key)} is invalid. ${error.message}`;
      throw new StoreError(error.code, message, { details: { ...error.details, position } });
    }
  }
  // `tx.revision` is used up only by a write. Without one, the store stays at the previous
  // revision.
  return tx.writeCount === writeCount ? tx.revision - 1 : tx.revision;
}

function applyEdit(tx: Transaction, tables: Tables, edit: RowEdit): void {
  const { table, key, value, ttlMs } = edit;
  const expiry = toExpiry(tx, edit);
  const own = tables[table];
  const schema = edit.skipSchema ? undefined : own?.schema;
  const definition = own && { ...own, schema, expiry, isOperator: true };
  const rows = tx.table<unknown, Key>(table, definition);
  if (value === undefined || (expiry !== undefined && expiry.at <= tx.now)) rows.delete(key);
  else writeAsOperator(tx, edit, edit.allowMissingFiles, () => rows.set(key, value, { ttlMs }));
  if (edit.skipSchema) restartBackfill(tx, table);
}

export function validateList(edits: unknown): void {
  if (!Array.isArray(edits) || edits.length > maxEdits)
    throw createInputError(
      `The edits must be an array of at most ${maxEdits}. Send them in batches.`,
    );
}

function validateOptions(edit: RowEdit): void {
  const error = findOptionsError("edit()", edit ?? null, editRules);
  if (error !== null) throw createInputError(error.message);
}

/** The rows of a table that the code no longer defines can only be deleted. */
export function validateEdit(tx: Transaction, tables: OperatorTables, edit: RowEdit): void {
  validateOptions(edit);
  const { table, value } = edit;
  if (table?.[0] === "$")
    throw createInputError(`${shorten(table)} is a system table, which is read-only.`);
  if (tables[table]?.isOwned)
    throw createInputError(
      `${table} is a ${tables[table].isSystem ? "system table" : "table"} of a module, so only that module can change it. Run its commands, for example with "octopii call" or "octopii kv", or move its rows with "octopii backup" and "octopii restore".`,
    );
  if (Object.hasOwn(tables, table)) return;
  createRowReader(tx, tables).validateTable(table);
  if (value === undefined) return;
  const message = `The leader's code does not define the table ${table}, so its rows can only be deleted.`;
  throw new StoreError("OCTOPII_UNKNOWN_NAME", message);
}
