import { createHash } from "node:crypto";
import { describeCause } from "@octopii/common";
import { decodeKey, encodeKey, getPrefixRange } from "../../data/encoding/keys.js";
import { findOwner, isPresent, listClaims } from "../../data/tables/index-entries.js";
import type { StoreDefinition } from "../../definition/definition.js";
import { isStoreError, mustWait, StoreRejection } from "../../definition/errors.js";
import type {
  ImportBatch,
  ImportCheck,
  ImportRejectionCode,
  ImportRow,
} from "../../definition/import.js";
import type { Key } from "../../definition/table.js";
import { Overlay } from "../../execution/executor/overlay.js";
import { type ReadTransaction, Transaction } from "../../execution/executor/transaction.js";
import { importRow, validateBatch } from "./import-rows.js";

/** Implements `AdminClient.checkImport`. It imports each row by itself, and discards the writes. */
export function checkImport(
  view: ReadTransaction,
  definition: Pick<StoreDefinition, "tables" | "version">,
  batch: ImportBatch,
  maxBytes: number,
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
    return checkRow(new Transaction(overlay, view.now, view.revision, maxBytes), row);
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
