import { StoreError } from "../definition/errors.js";
import { decodeKey, encodeKey, getPrefixRange, getTableName } from "../encoding/keys.js";
import type { Write } from "../encoding/rows.js";
import { encodeValue, readValue } from "../encoding/values.js";
import type { EngineReader } from "../engine/engine.js";
import type { Transaction } from "../executor/transaction.js";
import type { CheckedRows } from "../machine/checked-rows.js";
import { decodeEntry, encodeEntry, type StoreEntry } from "../machine/entry.js";
import { checkNotLost } from "./recovery.js";

// Each table has its own history, so that a busy table cannot evict the changes of a quiet one.
// `$history` has one row for each log entry and table, keyed by the table and the last revision.
// Every replica derives these rows from the entries, so they must not depend on its configuration.

/** A change with its row key and encoded value, which is null for a delete. */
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

/** The size of a table's history, and the last revision that was removed from it. */
type Extent = [bytes: number, compactedRevision: number];

/** The writes of one transaction to one table. */
export interface Commit {
  readonly revision: number;
  readonly writes: Write[];
}

/** Approximates a row's key and index entry, which also bounds the number of rows. */
const rowOverheadBytes = 64;
/** A page ends after this much history, so that a reader does not block the event loop. */
const maxScanBytes = 128 * 1024;
/** Fits in an RPC message, however small `maxEntryBytes` is. */
export const maxPageBytes: number = 16 * 1024;
/** Stays below the number of items that a CBOR message may have. */
const maxPageChanges = 50_000;
const limitKey = encodeKey("$settings", "maxHistoryBytes");

/** Replicates the size limit of each table's history. */
export function setHistoryLimit(tx: Transaction, bytes: number): void {
  const settings = tx.table<number>("$settings");
  if (settings.get("maxHistoryBytes") !== bytes) settings.set("maxHistoryBytes", bytes);
}

/**
 * Adds the changes of an applied entry to the history.
 * @returns The commits of each table that changed.
 */
export function recordChanges(engine: CheckedRows, entry: StoreEntry): Iterable<Commit[]> {
  const byTable = new Map<string, Commit[]>();
  for (const { revision, writes } of entry.transactions) {
    for (const write of writes) {
      if (write.key === limitKey) trimAll(engine);
      if (write.key[0] === "$") continue;
      const table = getTableName(write.key);
      const commits = byTable.get(table);
      const last = commits?.at(-1);
      if (last?.revision === revision) last.writes.push(write);
      else if (commits === undefined) byTable.set(table, [{ revision, writes: [write] }]);
      else commits.push({ revision, writes: [write] });
    }
  }
  for (const [table, commits] of byTable) append(engine, table, commits);
  return byTable.values();
}

function append(engine: CheckedRows, table: string, transactions: Commit[]): void {
  const row = encodeEntry({ id: "", predecessor: "", time: 0, transactions });
  // The new row is added afterwards, so it stays even if it exceeds the limit by itself.
  trim(engine, table, row.length + rowOverheadBytes);
  engine.write(encodeKey("$history", [table, (transactions.at(-1) as Commit).revision]), row);
}

/** Applies a lower limit to the tables that are no longer written, too. */
function trimAll(engine: CheckedRows): void {
  const extents = [...engine.range(...getPrefixRange("$historyExtent"), false)];
  for (const [key] of extents) trim(engine, decodeKey(key) as string, 0);
}

/** Counts `addedBytes`, and removes the oldest rows until the history is within its limit. */
function trim(engine: CheckedRows, table: string, addedBytes: number): void {
  const limit = readValue<number>(engine, limitKey) ?? 0;
  let [bytes, compacted] = getExtent(engine, table);
  bytes += addedBytes;
  const evicted: string[] = [];
  for (const [key, old] of bytes > limit ? scan(engine, table, compacted + 1) : []) {
    evicted.push(key);
    bytes -= old.length + rowOverheadBytes;
    if (bytes <= limit) break;
  }
  for (const key of evicted) engine.write(key, undefined);
  if (evicted.length > 0)
    compacted = (decodeKey(evicted.at(-1) as string) as number[])[1] as number;
  engine.write(encodeKey("$historyExtent", table), encodeValue([bytes, compacted]));
}

/**
 * Reads the next changes of a table whose row keys start with `prefix`.
 * @param revision - The last applied revision.
 * @returns A page that may be empty. Its position is `revision` once it has reached the end.
 * @throws {StoreError} `REVISION_UNAVAILABLE`.
 */
export function readChanges(
  engine: EngineReader,
  { table, prefix }: { readonly table: string; readonly prefix: string },
  after: Position,
  revision: number,
): ChangePage {
  checkNotLost(engine, table, after.revision);
  const first = after.rowKey === undefined ? after.revision + 1 : after.revision;
  const [, compacted] = getExtent(engine, table);
  if (compacted > 0 && first <= compacted) {
    const message = `The changes of table ${table} after revision ${after.revision} are no longer available: its history starts after revision ${compacted}. Read the table again and watch from the revision of that read, or raise maxHistoryBytes.`;
    const details = { table, oldestRevision: compacted, currentRevision: revision };
    throw new StoreError("OCTOPII_STORE_REVISION_UNAVAILABLE", message, { details });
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
      for (const [rowKey, value = null] of getFinalWrites(writes, prefix)) {
        if (!isAfter(at, rowKey, after)) continue;
        sent += measureChange(rowKey, value);
        const last = changes.at(-1);
        if (last !== undefined && (sent > maxBytes || changes.length === maxPageChanges))
          return { changes, revision: last[0], rowKey: last[0] === at ? last[1] : undefined };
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

const scan = (engine: EngineReader, table: string, first: number): Iterable<[string, Uint8Array]> =>
  engine.range(
    encodeKey("$history", [table, first]),
    getPrefixRange("$history", [table])[1],
    false,
  );

const getExtent = (engine: EngineReader, table: string): Extent =>
  readValue<Extent>(engine, encodeKey("$historyExtent", table)) ?? [0, 0];
