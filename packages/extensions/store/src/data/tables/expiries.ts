import { createTooLargeError } from "../../definition/errors.ts";
import { type Expiry, readExpiry } from "../encoding/expiry.ts";
import { decodeKey, encodeKey, encodePart, getPrefixRange, maxKeyBytes } from "../encoding/keys.ts";
import type { Catalog, DefaultTtl } from "../machine/catalog.ts";
import { addTable, type RowAccess, updateCatalog } from "./row-access.ts";

// A row with its table's default TTL expires only when the code that wrote it and the definitions
// of all members agree. Reads compute that time from the catalog, so a deploy rewrites no row.

/** Indexes the rows that have a TTL. Each key is the row's own expiry followed by its row key. */
export const expiriesTable = "$expiries";

/**
 * Indexes the rows that have outlived their own expiry, because a member declares a longer default
 * TTL or none. Each key is the row's table, its write time, and the rest of its row key. The name
 * is as long as {@link expiriesTable}, so that both keys of a row have the same size.
 */
const extendedTable = "$extended";

const timeBytes = encodePart("", 0).length;
const expiryPrefixBytes = encodeKey(expiriesTable, 0).length;
/** CBOR for `true`. */
const present = Uint8Array.of(0xf5);

/** Returns the log time at which a stored row expires, or Infinity. */
export function getRowExpiry(
  access: Pick<RowAccess, "catalog">,
  table: string,
  stored: Uint8Array,
): number {
  const { at, writtenAt } = readExpiry(stored);
  if (writtenAt === undefined) return at;
  const { tables, ttlChanges } = access.catalog;
  for (const change of ttlChanges) {
    const earlier = Math.max(at, applyTtl(change.previous, writtenAt));
    if (change.table === table && earlier <= change.at) return earlier;
  }
  return Math.max(at, applyTtl(tables.get(table) ?? {}, writtenAt));
}

const applyTtl = ({ ttlMs = Infinity, ttlSince = 0 }: DefaultTtl, writtenAt: number): number =>
  Math.max(writtenAt, ttlSince) + ttlMs;

/** Moves a row's entry in the index of expiries, for a write that replaces its header. */
export function moveExpiry(
  access: RowAccess,
  table: string,
  rowKey: string,
  [old, next]: readonly [Expiry, Expiry],
): void {
  if (old.at === next.at && old.writtenAt === next.writtenAt) return;
  if (old.at < Infinity) access.write(getExpiryKey(table, rowKey, old.at), undefined);
  if (old.writtenAt !== undefined && old.at <= access.now)
    access.write(getExtendedKey(table, rowKey, old.writtenAt), undefined);
  if (next.at === Infinity) return;
  access.write(getExpiryKey(table, rowKey, next.at), present);
  if (access.catalog.tables.get(table)?.hasExpiry === true) return;
  updateCatalog(access, (catalog) => {
    addTable(catalog, table).hasExpiry = true;
  });
}

/** Moves a row that has outlived its own expiry to the index of extended rows. */
export function extendRow(access: RowAccess, table: string, rowKey: string, expiry: Expiry): void {
  access.write(getExpiryKey(table, rowKey, expiry.at), undefined);
  access.write(getExtendedKey(table, rowKey, expiry.writtenAt as number), present);
}

function getExpiryKey(table: string, rowKey: string, expiresAt: number): string {
  const maxBytes = maxKeyBytes - expiryPrefixBytes;
  if (rowKey.length <= maxBytes) return encodeKey(expiriesTable, expiresAt) + rowKey;
  throw createTooLargeError(
    `A key of table ${table} exceeds ${maxBytes} bytes, the limit for a row with a TTL. Use a shorter key, such as a hash.`,
  );
}

const getExtendedPrefix = (table: string): string => `${extendedTable}\0${table}\0`;

const getExtendedKey = (table: string, rowKey: string, writtenAt: number): string =>
  getExtendedPrefix(table) + encodePart(table, writtenAt) + rowKey.slice(table.length + 1);

/** Returns the log time in a key of {@link expiriesTable}. */
export const decodeExpiry = (expiryKey: string): number =>
  decodeKey(expiryKey.slice(0, expiryPrefixBytes)) as number;

/** Returns the tables whose default TTL is finite, as they were before the pending changes. */
function listSweptTtls({ tables, ttlChanges }: Catalog): [string, Required<DefaultTtl>][] {
  return [...tables].flatMap(([table, current]) => {
    const change = ttlChanges.find((one) => one.table === table);
    const { ttlMs, ttlSince = 0 } = change?.previous ?? current;
    return ttlMs === undefined ? [] : [[table, { ttlMs, ttlSince }]];
  });
}

/**
 * Returns the keys of up to `limit` rows whose entry in either index is due at the log time `at`.
 * Those whose own expiry is due may have been extended.
 */
export function listDueRows({ reader, catalog }: RowAccess, at: number, limit: number): string[] {
  const rowKeys: string[] = [];
  const [from] = getPrefixRange(expiriesTable);
  for (const [key] of reader.range(from, encodeKey(expiriesTable, at + 1), false))
    if (rowKeys.push(key.slice(expiryPrefixBytes)) === limit) return rowKeys;
  for (const [table, { ttlMs, ttlSince }] of listSweptTtls(catalog)) {
    if (at < ttlSince + ttlMs) continue;
    const prefix = getExtendedPrefix(table);
    for (const [key] of reader.range(prefix, prefix + encodePart(table, at - ttlMs + 1), false))
      if (rowKeys.push(`${table}\0${key.slice(prefix.length + timeBytes)}`) === limit)
        return rowKeys;
  }
  return rowKeys;
}

/** Returns the log time at which the sweep of expired rows next has work, or Infinity. */
export function findRowExpiry({ reader, catalog }: RowAccess): number {
  const [first] = reader.range(...getPrefixRange(expiriesTable), false);
  let at = Math.min(
    first ? decodeExpiry(first[0]) : Infinity,
    catalog.ttlChanges[0]?.at ?? Infinity,
  );
  for (const [table, ttl] of listSweptTtls(catalog)) {
    const prefix = getExtendedPrefix(table);
    const [oldest] = reader.range(prefix, `${prefix}\xff`, false);
    const time = oldest?.[0].slice(prefix.length - 1, prefix.length + timeBytes);
    if (time !== undefined) at = Math.min(at, applyTtl(ttl, decodeKey(time) as number));
  }
  return at;
}
