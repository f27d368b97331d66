import { createHash } from "node:crypto";
import { inspect } from "node:util";
import {
  anObject,
  anything,
  boolean,
  describeCause,
  findOptionsError,
  integer,
  oneOf,
  shorten,
} from "@octopii/common";
import { hasFields, isSameValue, toUnknownIssue } from "@octopii/machine-common";
import type { StandardSchema } from "@octopii/rpc";
import { copyPlain, notPlain } from "../../data/encoding/copy-plain.ts";
import { decodeKey, encodeKey, formatKey, getPrefixRange } from "../../data/encoding/keys.ts";
import { decodeValue, encodeValue } from "../../data/encoding/values.ts";
import { fillDefaults, restartBackfill } from "../../data/tables/defaults.ts";
import { findOwner, isPresent, listClaims } from "../../data/tables/index-entries.ts";
import { inspectRow } from "../../data/tables/inspect-row.ts";
import { table as defineTable } from "../../definition/define-table.ts";
import type { StoreDefinition } from "../../definition/definition.ts";
import {
  createInputError,
  createTooLargeError,
  isStoreError,
  mustWait,
  StoreRejection,
} from "../../definition/errors.ts";
import type {
  ImportBatch,
  ImportCheck,
  ImportOutcome,
  ImportRejectionCode,
  ImportResult,
  ImportRow,
} from "../../definition/import.ts";
import type { Key } from "../../definition/table.ts";
import { createIssuesError } from "../../definition/validate.ts";
import { Overlay } from "../../execution/executor/overlay.ts";
import { type ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";
import type { RefIndexer } from "../../execution/files/file-index.ts";
import {
  getClusterId,
  getRecoveryRevision,
  skipRevisionsAfter,
} from "../../features/feed/recovery.ts";
import { validateEdit, validateList } from "./edit-rows.ts";
import { toExpiry } from "./row-expiry.ts";
import { writeAsOperator } from "./write-as-operator.ts";

type Definition = Pick<StoreDefinition, "tables" | "version">;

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
  for (const row of rows) counts[importRow(tx, definition, batch, row)]++;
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

function validateBatch({ version }: Definition, batch: ImportBatch): void {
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
  const { schema, ...definition } = known[table] as (typeof tables)[string];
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
    const isSame = isSameValue(stored, value) || isSameValue(stored, complete());
    if (isSame && (expiresAt === undefined || expiresAt === rows.getExpiry(key)))
      return "unchanged";
    if (ifExists === "skip") return "existing";
    const difference = isSame ? "expiry" : "value";
    if (ifExists === "fail")
      throw reject("ROW_EXISTS", row, `${describeRow(row)} exists with another ${difference}.`);
  }
  writeAsOperator(tx, row, allowMissingFiles, () => rows.set(key, value));
  if (validation === "none" || validation === "lenient") restartBackfill(tx, table);
  return stored === undefined ? "added" : "replaced";
}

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
  if (validation === "lenient" || isSameValue(output, value)) return value;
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

/** Implements `AdminClient.checkImport`. It imports each row by itself, and discards the writes. */
export function checkImport(
  view: ReadTransaction,
  definition: Definition,
  batch: ImportBatch,
  maxBytes: number,
  refIndexer: RefIndexer,
): ImportCheck[] {
  validateBatch(definition, batch);
  const checkRow = (tx: Transaction, row: ImportRow): ImportCheck => {
    try {
      const outcome = importRow(tx, definition, batch, row);
      const uniqueEntries = [...listUniqueEntries(view, tx, row)];
      // The keys of an export already have the application's types.
      const other = outcome === "added" && !batch.source ? findOtherType(view, row) : undefined;
      if (other === undefined) return { outcome, uniqueEntries };
      const error = `The key ${JSON.stringify(row.key)} has another type than ${JSON.stringify(other)} in table ${row.table}.`;
      return { code: "KEY_TYPE", error, uniqueEntries };
    } catch (error) {
      if (isStoreError(error, "OCTOPII_UNAVAILABLE") || mustWait(error)) throw error;
      if (!(error instanceof StoreRejection))
        return {
          error: isStoreError(error) ? error.message : describeCause(error),
          uniqueEntries: [],
        };
      if (error.code !== "UNIQUE_VIOLATION")
        return { code: error.code as ImportRejectionCode, error: error.message, uniqueEntries: [] };
      // Remove the conflicting row from the overlay, because an earlier row of the import may
      // change it. The caller finds the real conflicts from `uniqueEntries`.
      tx.table<unknown, Key>(row.table).delete(error.data.key);
      return checkRow(tx, row);
    }
  };
  const overlay = new Overlay({ rows: view.reader, catalog: view.catalog });
  return batch.rows.map((row) => {
    overlay.clear();
    const tx = new Transaction(overlay, view.now, view.revision, maxBytes);
    tx.refIndexer = refIndexer;
    return checkRow(tx, row);
  });
}

/**
 * Yields a hash of each value that the imported row takes in a unique index, and the key of any
 * other row that holds it now. Rows are checked one at a time, so only the caller can find two
 * imported rows with the same value, by comparing these hashes.
 */
function* listUniqueEntries(
  before: ReadTransaction,
  after: ReadTransaction,
  { table, key }: ImportRow,
): Generator<ImportCheck["uniqueEntries"][number]> {
  const rowKey = encodeKey(table, key);
  const stored = after.reader.get(rowKey);
  if (stored === undefined) return;
  const value = after.getStructures(table).decode(stored);
  for (const index of before.catalog.tables.get(table)?.indexes ?? []) {
    for (const [entryKey] of listClaims(table, index, rowKey, value)) {
      const id = createHash("sha256").update(entryKey, "latin1").digest("base64url").slice(0, 22);
      const owner = findOwner(before, table, entryKey);
      const isTaken = owner !== undefined && owner !== rowKey && isPresent(before, owner);
      yield { index: index.name, id, ...(isTaken && { owner: decodeKey(owner) }) };
    }
  }
}

/**
 * Returns a stored key whose type conflicts with that of a new key. Schemas check only values, and
 * an application that looks up "42" would not find a row under 42. Keys sort by type, so the keys
 * before and after the new one show whether the table has its type.
 */
function findOtherType({ reader }: ReadTransaction, { table, key }: ImportRow): Key | undefined {
  const rowKey = encodeKey(table, key);
  const [from, to] = getPrefixRange(table);
  // The flags are `reverse` and `borrow`. Only the keys are used, so the values need no copy.
  const [before] = reader.range(from, rowKey, true, true);
  const [after] = reader.range(rowKey, to, false, true);
  const neighbors = [before, after].flatMap((row) => (row ? [decodeKey(row[0])] : []));
  const peers = neighbors.filter((other) => Array.isArray(other) === Array.isArray(key));
  if (peers.length === 0) return neighbors[0];
  const parts = toParts(key);
  for (const [at, part] of parts.entries()) {
    const type = getType(part);
    if (type !== "text") {
      const twinPart = type === "number" ? String(part) : Number(part);
      const twin = Array.isArray(key) ? parts.with(at, twinPart) : twinPart;
      if (reader.get(encodeKey(table, twin), true) !== undefined) return twin;
    }
    const types = peers.map((other) => getType(toParts(other)[at]));
    if (types.includes(type)) continue;
    const conflict = types.findIndex((other) => other && [type, other].includes("number"));
    if (conflict >= 0) return peers[conflict];
  }
  return undefined;
}

const toParts = (key: Key): readonly (string | number)[] => (typeof key === "object" ? key : [key]);

/**
 * Digits are a type of their own, so that one text key does not hide that the others are numbers.
 */
function getType(part: string | number | undefined): "number" | "digits" | "text" | undefined {
  if (part === undefined) return undefined;
  if (typeof part === "number") return "number";
  return /^-?\d{1,16}$/.test(part) ? "digits" : "text";
}
