import { createHash } from "node:crypto";
import { describeCause } from "@octopii/common";
import { decodeKey, encodeKey, getPrefixRange } from "../../data/encoding/keys.ts";
import {
  getStructureOwner,
  readStructures,
  type Structures,
} from "../../data/encoding/structures.ts";
import { restartBackfill } from "../../data/tables/defaults.ts";
import { findOwner, isPresent, listClaims } from "../../data/tables/index-entries.ts";
import { isStoreError, mustWait, StoreRejection } from "../../definition/errors.ts";
import type {
  ImportBatch,
  ImportCheck,
  ImportRejectionCode,
  ImportRow,
} from "../../definition/import.ts";
import type { Key } from "../../definition/table.ts";
import { Overlay } from "../../execution/executor/overlay.ts";
import { type ReadTransaction, Transaction } from "../../execution/executor/transaction.ts";
import type { RefIndexer } from "../../execution/files/file-index.ts";
import { type Definition, importRow, mayLackDefaults, validateBatch } from "./import-rows.ts";

/**
 * Implements `AdminClient.checkImport`. It imports each row by itself and discards the writes, so
 * that no rule of a write can be missing from the check.
 */
export function checkImport(
  view: ReadTransaction,
  definition: Definition,
  batch: ImportBatch,
  maxBytes: number,
  refIndexer: RefIndexer,
): ImportCheck[] {
  validateBatch(definition, batch);
  const overlay = createOverlay(view);
  const tx = new Transaction(overlay, view.now, view.revision, maxBytes);
  tx.refIndexer = refIndexer;
  const neighbors = new Neighbors(view);
  const checkRow = (row: ImportRow): ImportCheck => {
    try {
      const outcome = importRow(tx, definition, batch, row);
      // Rewriting the catalog for each row is slow, and only decides whether a large row fits.
      if (tx.isLarge && mayLackDefaults(batch, outcome)) restartBackfill(tx, row.table);
      const uniqueEntries = listUniqueEntries(view, tx, row);
      // The keys of an export already have the application's types.
      const isNewKey = outcome === "added" && !batch.source;
      const other = isNewKey ? findOtherType(view, row, neighbors.find(row)) : undefined;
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
      return checkRow(row);
    }
  };
  return batch.rows.map((row) => {
    const check = checkRow(row);
    // Keep a new list of field names, or each row of an empty table would create it again.
    const structures = tx.writes.filter(({ key }) => getStructureOwner(key) !== null);
    tx.rollBack(0);
    for (const write of structures) overlay.add(write);
    return check;
  });
}

/** Returns an overlay with codecs of its own, because a codec counts the rows that it encodes. */
function createOverlay({ reader, catalog, timeOffsetMs }: ReadTransaction): Overlay {
  const codecs = new Map<string, Structures>();
  const read = (table: string): Structures => readStructures(reader, table);
  const getStructures = (table: string): Structures => codecs.getOrInsertComputed(table, read);
  return new Overlay({ rows: reader, catalog, timeOffsetMs, getStructures });
}

/**
 * Returns a hash of each value that the imported row takes in a unique index, and the key of any
 * other row that holds it now. Rows are checked one at a time, so only the caller can find two
 * imported rows with the same value, by comparing these hashes.
 */
function listUniqueEntries(
  before: ReadTransaction,
  after: ReadTransaction,
  { table, key }: ImportRow,
): ImportCheck["uniqueEntries"] {
  const indexes = before.catalog.tables.get(table)?.indexes ?? [];
  if (!indexes.some(({ isUnique }) => isUnique)) return [];
  const rowKey = encodeKey(table, key);
  const stored = after.reader.get(rowKey);
  if (stored === undefined) return [];
  const value = after.getStructures(table).decode(stored);
  return indexes.flatMap((index) =>
    listClaims(table, index, rowKey, value).map(([entryKey]) => {
      const id = createHash("sha256").update(entryKey, "latin1").digest("base64url").slice(0, 22);
      const owner = findOwner(before, table, entryKey);
      const isTaken = owner !== undefined && owner !== rowKey && isPresent(before, owner);
      return { index: index.name, id, ...(isTaken && { owner: decodeKey(owner) }) };
    }),
  );
}

/** Finds the stored keys before and after a new key. */
class Neighbors {
  readonly #view: ReadTransaction;
  /** The last range without rows. If a file is sorted, its next keys often fall into it too. */
  #gap: { from: string; to: string; keys: readonly Key[] } = { from: "", to: "", keys: [] };

  constructor(view: ReadTransaction) {
    this.#view = view;
  }

  find({ table, key }: ImportRow): readonly Key[] {
    const rowKey = encodeKey(table, key);
    if (rowKey > this.#gap.from && rowKey < this.#gap.to) return this.#gap.keys;
    const { reader } = this.#view;
    const [from, to] = getPrefixRange(table);
    // The flags are `reverse` and `borrow`. Only the keys are used, so the values need no copy.
    const [before] = reader.range(from, rowKey, true, true);
    const [after] = reader.range(rowKey, to, false, true);
    const keys = [before, after].flatMap((row) => (row ? [decodeKey(row[0])] : []));
    this.#gap = { from: before?.[0] ?? from, to: after?.[0] ?? to, keys };
    return keys;
  }
}

/**
 * Returns a stored key whose type conflicts with that of a new key. Schemas check only values, and
 * an application that looks up "42" would not find a row under 42. Keys sort by type, so the keys
 * before and after the new one show whether the table has its type.
 */
function findOtherType(
  { reader }: ReadTransaction,
  { table, key }: ImportRow,
  neighbors: readonly Key[],
): Key | undefined {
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
