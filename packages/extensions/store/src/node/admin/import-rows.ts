import { inspect } from "node:util";
import {
  anObject,
  anything,
  boolean,
  findOptionsError,
  integer,
  oneOf,
  shorten,
} from "@octopii/common";
import { hasFields, isSameValue, toUnknownIssue } from "@octopii/machine-common";
import type { StandardSchema } from "@octopii/rpc";
import { copyPlain, notPlain } from "../../data/encoding/copy-plain.ts";
import { formatKey } from "../../data/encoding/keys.ts";
import { decodeValue, encodeValue } from "../../data/encoding/values.ts";
import { fillDefaults, restartBackfill } from "../../data/tables/defaults.ts";
import { inspectRow, isSameRow } from "../../data/tables/inspect-row.ts";
import { table as defineTable } from "../../definition/define-table.ts";
import type { StoreDefinition } from "../../definition/definition.ts";
import { createInputError, createTooLargeError, StoreRejection } from "../../definition/errors.ts";
import type {
  ImportBatch,
  ImportOutcome,
  ImportRejectionCode,
  ImportResult,
  ImportRow,
} from "../../definition/import.ts";
import type { Key } from "../../definition/table.ts";
import { createIssuesError } from "../../definition/validate.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import {
  getClusterId,
  getRecoveryRevision,
  skipRevisionsAfter,
} from "../../features/feed/recovery.ts";
import { validateEdit, validateList } from "./edit-rows.ts";
import { toExpiry } from "./row-expiry.ts";
import { writeAsOperator } from "./write-as-operator.ts";

export type Definition = Pick<StoreDefinition, "tables" | "version">;

const batchRules = {
  rows: anything,
  ifExists: oneOf("fail", "skip", "replace"),
  validation: oneOf("strict", "coerce", "lenient", "none"),
  allowMissingFiles: boolean,
  source: anObject,
};
/** Leaves 10¹⁵ safe integers for the revisions that follow an import. */
const maxSourceRevision = 8e15;
const sourceRules = {
  version: integer(0),
  revision: integer(0, maxSourceRevision),
  clusterId: integer(0),
};

/** Implements `AdminClient.importRows`. The caller rolls back if it throws. */
export function importRows(
  tx: Transaction,
  definition: Definition,
  batch: ImportBatch,
): ImportResult {
  validateBatch(definition, batch);
  const { rows, source } = batch;
  const isBehind = source !== undefined && mayRepeatIds(tx, source);
  // Imported rows may contain revisions of their source, which this store must not issue again, so
  // it skips past them. That would renumber the earlier commands of this transaction. After
  // `TOO_LARGE`, `runBatch` leaves the import for the start of a new one.
  if (isBehind && tx.writes.length > 0)
    throw createTooLargeError("The import needs a transaction of its own.");
  const counts = { added: 0, replaced: 0, unchanged: 0, existing: 0, expired: 0 };
  for (const row of rows) {
    const outcome = importRow(tx, definition, batch, row);
    if (mayLackDefaults(batch, outcome)) restartBackfill(tx, row.table);
    counts[outcome]++;
  }
  if (isBehind) skipRevisionsAfter(tx, Math.max(tx.revision, source.revision));
  return { revision: counts.added + counts.replaced > 0 ? tx.revision : tx.revision - 1, counts };
}

/** Whether this store could issue a revision or a topic offset that `source` has issued. */
function mayRepeatIds(tx: Transaction, source: NonNullable<ImportBatch["source"]>): boolean {
  const { revision, clusterId = getClusterId(tx) } = source;
  // The recovery revision is the one to which the last restore, recovery or import has skipped. A
  // topic numbers its messages (their offsets) from there, however high the store's revision is. It
  // could thus repeat another cluster's offsets until this store has skipped past that cluster's
  // revision.
  if (clusterId !== getClusterId(tx)) return getRecoveryRevision(tx) <= revision;
  return tx.revision <= revision;
}

export function validateBatch({ version }: Definition, batch: ImportBatch): void {
  const source = batch?.source;
  const error =
    findOptionsError("importRows()", batch ?? null, batchRules) ??
    (source === undefined ? null : findOptionsError("importRows()", source, sourceRules));
  if (error !== null) throw createInputError(error.message);
  const { rows, ifExists, validation } = batch;
  if (!ifExists || !validation || (source !== undefined && source.revision === undefined))
    throw createInputError(
      "An import needs ifExists and validation, and its source needs a revision.",
    );
  validateList(rows);
  if (source === undefined || source.version === version) return;
  const remedy =
    source.version > version
      ? `Deploy version ${source.version} first.`
      : `To migrate them, import them into an empty store of version ${source.version}, start version ${version} on its data, and export them again.`;
  throw createInputError(
    `The rows are of version ${source.version}, but the store has version ${version}. ${remedy}`,
  );
}

export function importRow(
  tx: Transaction,
  { tables }: Definition,
  { ifExists, validation, allowMissingFiles }: ImportBatch,
  row: ImportRow,
): ImportOutcome {
  // A client can send null as a row, which `validateEdit` rejects below.
  const { table, key, expiresAt } = row ?? {};
  // An export also has the rows that remain of a table that the code no longer defines.
  const isRemoved =
    validation === "none" && !Object.hasOwn(tables, table) && /^[\w.-]{1,64}$/.test(table);
  const known = isRemoved ? { ...tables, [table]: defineTable() } : tables;
  validateEdit(tx, known, row);
  if (row.value === undefined) throw createInputError(`${describeRow(row)} has no value.`);
  const definition = known[table] as (typeof tables)[string];
  const { schema } = definition;
  const expiry = toExpiry(tx, row);
  // Write without the schema, because `validation` decides how it applies.
  const binding = { ...definition, schema: undefined, expiry, isOperator: true };
  const rows = tx.table<unknown, Key>(table, binding);
  const stored = rows.get(key);
  if (expiry !== undefined && expiry.at <= tx.now) return "expired";
  const value = schema && validation !== "none" ? applySchema(schema, validation, row) : row.value;
  if (stored !== undefined) {
    // A backfill may have completed a row that an interrupted run of this import has written.
    const complete = () =>
      schema && fillDefaults(schema, tx.getStructures(table), encodeValue(value))?.row;
    const isSame = isSameRow(stored, value) || isSameValue(stored, complete());
    if (isSame && (expiresAt === undefined || expiresAt === rows.getExpiry(key)))
      return "unchanged";
    if (ifExists === "skip") return "existing";
    const difference = isSame ? "expiry" : "value";
    if (ifExists === "fail")
      throw reject("ROW_EXISTS", row, `${describeRow(row)} exists with another ${difference}.`);
  }
  writeAsOperator(tx, row, allowMissingFiles, () => rows.set(key, value));
  return stored === undefined ? "added" : "replaced";
}

/** Whether a row was stored as it is, instead of as its schema returns it. */
export const mayLackDefaults = ({ validation }: ImportBatch, outcome: ImportOutcome): boolean =>
  (validation === "none" || validation === "lenient") &&
  (outcome === "added" || outcome === "replaced");

/** Returns the value to store. */
function applySchema(
  schema: StandardSchema,
  validation: ImportBatch["validation"],
  row: ImportRow,
): unknown {
  const { table, value } = row;
  // Pass a copy, because a schema may change its input.
  const { output, issues, unknownFields } = inspectRow(table, schema, copyValue(table, value));
  const problems =
    issues.length > 0 || validation === "lenient" ? issues : unknownFields.map(toUnknownIssue);
  if (problems.length > 0) {
    const { message } = createIssuesError(`Table ${table}`, problems);
    throw reject("VALUE_REJECTED", row, message);
  }
  if (validation === "lenient" || isSameRow(value, output)) return value;
  const storable = copyValue(table, output);
  if (validation === "coerce" || isSameValue(storable, value)) return storable;
  const change = describeChange(value, storable, []);
  throw reject("VALUE_CHANGED", row, `The schema of table ${table} would change ${change}.`);
}

/** Returns a value as it would be read after it has been stored. */
function copyValue(table: string, value: unknown): unknown {
  const copy = copyPlain(value, Infinity);
  return copy === notPlain ? decodeValue(encodeValue(value, `A value of table ${table}`)) : copy;
}

/** Describes the first difference between two values. */
function describeChange(before: unknown, after: unknown, path: readonly string[]): string {
  if (hasFields(before) && hasFields(after))
    for (const name of Object.keys({ ...before, ...after }))
      if (!isSameValue(before[name], after[name]))
        return describeChange(before[name], after[name], [...path, name]);
  const show = (value: unknown) => shorten(inspect(value, { depth: 0, breakLength: Infinity }));
  return `${shorten(path.join(".")) || "the value"} from ${show(before)} to ${show(after)}`;
}

const describeRow = ({ table, key }: ImportRow): string =>
  `Row ${formatKey(key)} of table ${table}`;

const reject = (code: ImportRejectionCode, { table, key }: ImportRow, message: string): Error =>
  new StoreRejection(code, { table, key }, message);
