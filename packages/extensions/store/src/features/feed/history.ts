import { decodeKey, encodeKey, getPrefixRange, getTableName } from "../../data/encoding/keys.ts";
import { measureRow, type Write } from "../../data/encoding/rows.ts";
import { decodeValue } from "../../data/encoding/values.ts";
import type { EngineReader } from "../../data/engine/engine.ts";
import type { CheckedRows } from "../../data/machine/checked-rows.ts";
import {
  decodeEntry,
  encodeEntry,
  type StoreEntry,
  transactionHeaderBytes,
} from "../../data/machine/entry.ts";
import type { Head, HistorySummary } from "../../data/machine/store-machine.ts";
import { createRevisionError } from "../../definition/errors.ts";
import type { Transaction } from "../../execution/executor/transaction.ts";
import { checkNotLost } from "./recovery.ts";

// Each table has its own history, so that a busy table cannot evict the changes of a quiet one.
// `$history` has one row for each log entry and table, keyed by the table and the last revision.
// Every replica derives these rows from the entries, so they must not depend on its configuration.

/** A change with its row key and its value in standard CBOR, which is null for a delete. */
export type RawChange = [revision: number, rowKey: string, value: Uint8Array | null];

/** The changes up to `revision` have been read; if there is a `rowKey`, only up to that key. */
export interface Position {
  readonly revision: number;
  readonly rowKey?: string | undefined;
}

/** The changes that follow a position, and the position after them. */
export interface ChangePage extends Position {
  readonly changes: RawChange[];
}

/** The writes of one transaction to one table. */
export interface Commit {
  readonly revision: number;
  readonly writes: Write[];
}

/** Approximates a row's key and index entry, which also bounds the number of rows. */
const rowOverheadBytes = 64;
/**
 * If one table's changes make up this share of an entry, the entry's bytes are stored as the
 * history row, which saves encoding them again.
 */
const minEntryShare = 7 / 8;
/** A page ends after this much history, so that a reader does not block the event loop. */
const maxScanBytes = 128 * 1024;
/** Fits in an RPC message, however small `maxEntryBytes` is. */
export const maxPageBytes: number = 16 * 1024;
/** Stays below the number of items that a CBOR message may have. */
const maxPageChanges = 50_000;
const limitKey = encodeKey("$settings", "maxHistoryBytes");
const droppedKey = encodeKey("$settings", "droppedHistory");

/** Replicates the size limit of each table's history. */
export function setHistoryLimit(tx: Transaction, bytes: number): void {
  const settings = tx.table<number>("$settings");
  if (settings.get("maxHistoryBytes") !== bytes) settings.set("maxHistoryBytes", bytes);
}

/** Makes every replica drop the history up to `revision`, which must be the last of an entry. */
export function dropHistory(tx: Transaction, revision: number): void {
  tx.table<number>("$settings").set("droppedHistory", revision);
}

/** Whether the history of any table has a change after `revision`. */
export function hasHistoryAfter(
  engine: EngineReader,
  history: HistorySummary,
  revision: number,
): boolean {
  for (const table of history.tables.keys())
    for (const _ of scan(engine, table, revision + 1, true)) return true;
  return false;
}

/**
 * Adds the changes of an applied entry to the history.
 * @returns The commits of each table that changed.
 */
export function recordChanges(
  rows: CheckedRows,
  history: HistorySummary,
  entry: StoreEntry,
  encoded: Uint8Array,
): Iterable<Commit[]> {
  const byTable = new Map<string, Commit[]>();
  let changedBytes = 0;
  for (const { revision, writes } of entry.transactions) {
    changedBytes += transactionHeaderBytes;
    for (const write of writes) {
      if (write.key[0] === "$") {
        if (write.key === limitKey || write.key === droppedKey) applySetting(rows, history, write);
        continue;
      }
      changedBytes += measureRow(write);
      const table = getTableName(write.key);
      const commits = byTable.get(table);
      const last = commits?.at(-1);
      if (last?.revision === revision) last.writes.push(write);
      else if (commits === undefined) byTable.set(table, [{ revision, writes: [write] }]);
      else commits.push({ revision, writes: [write] });
    }
  }
  for (const [table, transactions] of byTable) {
    const row =
      byTable.size === 1 && changedBytes >= minEntryShare * encoded.length
        ? encoded
        : encodeEntry({ id: "", predecessor: "", time: 0, requests: [0, 0], transactions });
    // The new row is added afterwards, so it stays even if it exceeds the limit by itself.
    trim(rows, history, table, row.length + rowOverheadBytes);
    rows.write(encodeKey("$history", [table, (transactions.at(-1) as Commit).revision]), row);
  }
  return byTable.values();
}

/** Applies a new limit or a drop to every table, including those that are no longer written. */
function applySetting(rows: CheckedRows, history: HistorySummary, { key, value }: Write): void {
  const setting = value === undefined ? 0 : (decodeValue(value) as number);
  if (key === limitKey) history.maxBytes = setting;
  for (const table of history.tables.keys())
    trim(rows, history, table, 0, key === droppedKey ? setting : 0);
}

/**
 * Counts `addedBytes`, and removes the oldest rows until the history is within its limit and starts
 * after `droppedRevision`.
 */
function trim(
  rows: CheckedRows,
  history: HistorySummary,
  table: string,
  addedBytes: number,
  droppedRevision = 0,
): void {
  const extent = history.tables.getOrInsert(table, { bytes: 0, compactedRevision: 0 });
  extent.bytes += addedBytes;
  if (extent.bytes <= history.maxBytes && droppedRevision === 0) return;
  const evicted: string[] = [];
  for (const [key, old] of scan(rows, table, extent.compactedRevision + 1, true)) {
    if (extent.bytes <= history.maxBytes && getRevision(key) > droppedRevision) break;
    evicted.push(key);
    extent.bytes -= old.length + rowOverheadBytes;
    if (extent.bytes <= history.maxBytes && droppedRevision === 0) break;
  }
  for (const key of evicted) rows.write(key, undefined);
  if (evicted.length > 0) extent.compactedRevision = getRevision(evicted.at(-1) as string);
}

const getRevision = (historyKey: string): number =>
  (decodeKey(historyKey) as number[])[1] as number;

/**
 * Reads the next changes of a table whose row keys start with `prefix`.
 * @param expand - Converts a stored value to the one that is sent.
 * @returns A page that may be empty. At the end, its position is the head's revision.
 * @throws {StoreError} `REVISION_UNAVAILABLE`.
 */
export function readChanges(
  engine: EngineReader,
  { table, prefix }: { readonly table: string; readonly prefix: string },
  after: Position,
  { revision, history }: Head,
  expand: (stored: Uint8Array) => Uint8Array,
): ChangePage {
  checkNotLost(engine, table, after.revision);
  const first = after.rowKey === undefined ? after.revision + 1 : after.revision;
  const compacted = history.tables.get(table)?.compactedRevision ?? 0;
  if (compacted > 0 && first <= compacted) {
    throw createRevisionError(
      `The changes of table ${table} after revision ${after.revision} are no longer available: its history starts after revision ${compacted}.`,
      { table, oldestRevision: compacted, currentRevision: revision },
      "Raise maxHistoryBytes or historyRetentionMs to keep more.",
    );
  }
  const changes: RawChange[] = [];
  let scanned = 0;
  let sent = 0;
  for (const [, row] of scan(engine, table, first)) {
    const { transactions } = decodeEntry(row);
    // Every page decodes its whole row, so a large row gets large pages.
    const maxBytes = Math.max(maxPageBytes, row.length / 8);
    for (const { revision: at, writes } of transactions) {
      if (at < first) continue;
      for (const [rowKey, stored] of getFinalWrites(writes, prefix)) {
        if (!isAfter(at, rowKey, after)) continue;
        const value = stored === undefined ? null : expand(stored);
        sent += measureChange(rowKey, value);
        const last = changes.at(-1);
        if (last !== undefined && (sent > maxBytes || changes.length === maxPageChanges)) {
          const [lastRevision, lastKey] = last;
          return {
            changes,
            revision: lastRevision,
            rowKey: lastRevision === at ? lastKey : undefined,
          };
        }
        changes.push([at, rowKey, value]);
      }
    }
    scanned += row.length + rowOverheadBytes;
    if (scanned > maxScanBytes)
      return { changes, revision: (transactions.at(-1) as Commit).revision };
  }
  return { changes, revision };
}

/** Whether the change of `rowKey` in `revision` follows a position. */
export const isAfter = (revision: number, rowKey: string, position: Position): boolean =>
  revision === position.revision
    ? position.rowKey !== undefined && rowKey > position.rowKey
    : revision > position.revision;

/** Returns an upper bound of the encoded size. */
export const measureChange = (rowKey: string, value: Uint8Array | null): number =>
  2 * rowKey.length + (value?.length ?? 0) + 16;

/** Returns the last write to each key that starts with `prefix`, in key order. */
export function getFinalWrites(
  writes: readonly Write[],
  prefix: string,
): [string, Uint8Array | undefined][] {
  const final = new Map<string, Uint8Array | undefined>();
  for (const { key, value } of writes) if (key.startsWith(prefix)) final.set(key, value);
  return [...final].sort(([a], [b]) => (a < b ? -1 : 1));
}

const scan = (
  engine: EngineReader,
  table: string,
  first: number,
  borrow?: boolean,
): Iterable<[string, Uint8Array]> =>
  engine.range(
    encodeKey("$history", [table, first]),
    getPrefixRange("$history", [table])[1],
    false,
    borrow,
  );
