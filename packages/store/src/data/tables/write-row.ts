import {
  isStoreError,
  StoreError,
  StoreRejection,
  type UniqueViolation,
} from "../../definition/errors.js";
import { decodeStored, getExpiry, withExpiry } from "../encoding/expiry.js";
import {
  decodeKey,
  encodeKey,
  getPrefixRange,
  getTableName,
  maxKeyBytes,
} from "../encoding/keys.js";
import { decodeValue } from "../encoding/values.js";
import type { StoredIndex } from "../machine/catalog.js";
import {
  findOwner,
  type IndexEntry,
  isExclusive,
  isPresent,
  toIndexEntry,
  toPointer,
} from "./index-entries.js";
import { addTable, type RowAccess, updateCatalog } from "./row-access.js";

/** Indexes all rows that have a TTL. Each key is the expiry time followed by the row's key. */
export const expiriesTable = "$expiries";
const expiryPrefixBytes = encodeKey(expiriesTable, 0).length;
/** CBOR for `true`. */
const present = Uint8Array.of(0xf5);

/**
 * Writes a row of any table together with its index entries and its expiry, or nothing at all.
 * @param value - CBOR, or undefined to delete the row.
 * @param expiresAt - A log time or Infinity. Default: the row keeps its expiry.
 * @throws as `Table.set`.
 */
export function writeRow(
  access: RowAccess,
  table: string,
  rowKey: string,
  value: Uint8Array | undefined,
  expiresAt?: number,
): void {
  const storedTable = table[0] === "$" ? undefined : access.catalog.tables.get(table);
  if (storedTable === undefined && (expiresAt ?? Infinity) === Infinity)
    return access.write(rowKey, value);
  access.attempt(() => {
    const previous = access.reader.get(rowKey);
    const oldExpiry = previous === undefined ? Infinity : getExpiry(previous);
    const keptExpiry = oldExpiry > access.now ? oldExpiry : Infinity;
    const newExpiry = value === undefined ? Infinity : (expiresAt ?? keptExpiry);
    if (oldExpiry !== newExpiry && oldExpiry < Infinity)
      access.write(getExpiryKey(table, rowKey, oldExpiry), undefined);
    if (oldExpiry !== newExpiry && newExpiry < Infinity) {
      access.write(getExpiryKey(table, rowKey, newExpiry), present);
      if (storedTable?.hasExpiry !== true)
        updateCatalog(access, (catalog) => {
          addTable(catalog, table).hasExpiry = true;
        });
    }
    if (storedTable !== undefined && storedTable.indexes.length > 0) {
      // Index the decoded bytes, not the handler's object, whose getters could return other values.
      const [before, after] = [previous && decodeStored(previous), value && decodeValue(value)];
      for (const index of storedTable.indexes)
        updateIndex(access, table, index, rowKey, before, after);
    }
    access.write(rowKey, value && withExpiry(value, newExpiry));
  });
}

/**
 * Moves a row's index entry from its old values to its new ones. While the index is not ready, the
 * old row may have no entry or values that cannot be indexed, and such a row stays writable.
 * @throws {StoreRejection} `UNIQUE_VIOLATION`.
 */
function updateIndex(
  access: RowAccess,
  table: string,
  index: StoredIndex,
  rowKey: string,
  before: unknown,
  after: unknown,
): void {
  const old = before === undefined ? null : toIndexEntry(table, index, rowKey, before);
  const next = after === undefined ? null : toIndexEntry(table, index, rowKey, after);
  if (next instanceof Error) {
    if (old instanceof Error) return;
    throw next;
  }
  if (old !== null && !(old instanceof Error)) {
    if (old.key === next?.key) return;
    if (index.state === "ready" || findOwner(access, table, old.key) === rowKey)
      access.write(old.key, undefined);
  }
  const owner = next && addEntry(access, table, index, rowKey, next);
  if (next === null || owner === null) return;
  const { name, fields } = index;
  const data = { table, index: name, values: next.values, key: decodeKey(owner) };
  const message = `Another row of table ${table} has the same ${fields.join(" and ")}, which the unique index ${name} forbids.`;
  throw new StoreRejection("UNIQUE_VIOLATION", data as UniqueViolation, message);
}

/**
 * Writes a row's index entry. If an expired row has the same unique values, deletes that row first.
 * @returns Null on success, or the key of the row that already has these unique values.
 */
export function addEntry(
  access: RowAccess,
  table: string,
  index: StoredIndex,
  rowKey: string,
  { key, values }: IndexEntry,
): string | null {
  const owner = isExclusive(index, values) ? findOwner(access, table, key) : undefined;
  if (owner !== undefined && owner !== rowKey) {
    if (isPresent(access, owner)) return owner;
    writeRow(access, table, owner, undefined);
  }
  access.write(key, Buffer.from(toPointer(table, rowKey), "latin1"));
  return null;
}

function getExpiryKey(table: string, rowKey: string, expiresAt: number): string {
  const maxBytes = maxKeyBytes - expiryPrefixBytes;
  if (rowKey.length <= maxBytes) return encodeKey(expiriesTable, expiresAt) + rowKey;
  const message = `A key of table ${table} exceeds ${maxBytes} bytes, the limit for a row with a TTL. Use a shorter key, such as a hash.`;
  throw new StoreError("OCTOPII_TOO_LARGE", message);
}

/** Returns the log time in a key of {@link expiriesTable}. */
export const decodeExpiry = (expiryKey: string): number =>
  decodeKey(expiryKey.slice(0, expiryPrefixBytes)) as number;

/** Returns the log time at which the first row expires, or Infinity. */
export function findRowExpiry({ reader }: RowAccess): number {
  const [first] = reader.range(...getPrefixRange(expiriesTable), false);
  return first === undefined ? Infinity : decodeExpiry(first[0]);
}

/**
 * The most bytes of expired values that one transaction deletes. A deletion adds little to the log,
 * but the leader decodes the value to update indexes, and every node hashes it for its checksum.
 */
const maxDeletedBytes = 4 * 1024 * 1024;

/** Deletes up to `limit` expired rows. Stops early after large rows, or once `isFull` is true. */
export function deleteExpiredRows(access: RowAccess, limit: number, isFull: () => boolean): void {
  const [from] = getPrefixRange(expiriesTable);
  const rowKeys: string[] = [];
  for (const [key] of access.reader.range(from, encodeKey(expiriesTable, access.now + 1), false))
    if (rowKeys.push(key.slice(expiryPrefixBytes)) === limit) break;
  let deletedBytes = 0;
  for (const rowKey of rowKeys) {
    deletedBytes += access.reader.get(rowKey, true)?.length ?? 0;
    try {
      writeRow(access, getTableName(rowKey), rowKey, undefined);
    } catch (error) {
      // Deleting this row's index entries does not fit. Leave the row to the next transaction.
      if (rowKey !== rowKeys[0] && isStoreError(error, "OCTOPII_TOO_LARGE")) return;
      throw error;
    }
    if (deletedBytes >= maxDeletedBytes || isFull()) return;
  }
}
