import { UnknownFormatError } from "@octopii/common";
import type { IndexDefinition } from "../../definition/define-table.ts";
import { StoreError } from "../../definition/errors.ts";
import type { IndexStatus } from "../../definition/table.ts";
import { encodeKey } from "../encoding/keys.ts";
import { decodeValue } from "../encoding/values.ts";

/**
 * An index as recorded in the catalog. Every write to the table updates it, even while it is still
 * being built, and even if the leader's code does not declare it.
 */
export interface StoredIndex extends IndexDefinition {
  /** Never reused. It names the system table that holds the index. */
  readonly id: number;
  state: IndexStatus["state"];
}

/** One pass over a table, which writes the defaults of the leader's schema, and a new TTL. */
export interface StoredBackfill {
  /** Taken from the IDs of indexes. It names the system table that holds the pass's position. */
  readonly id: number;
  /**
   * Identifies the code that the pass is for, starting with the hash of its schema. A leader with
   * other code may write rows without those defaults, so it replaces the record before its first
   * command. Catalog format 1 had the names of fields here.
   */
  readonly fields: readonly string[];
  /** Set if the pass writes only the defaults that reads cannot add: indexed and volatile ones. */
  readonly isPartial?: true;
  /**
   * Set while no row has an expiry header, so that a write need not look for one. It is in this
   * record because a leader that wrote format 1 did not clear it, but deleted the record.
   */
  isBare?: true;
  /** Set if a partial pass for the same code has left no index without a default. */
  readonly hasEntries?: true;
  /** How many rows could not get all their defaults. Absent until the pass has ended. */
  readonly skippedRows?: number;
  /** How many rows the schema rejects. */
  readonly invalidRows?: number;
}

/** The catalog's record of a table, which tells a write what to update besides the row itself. */
export interface StoredTable {
  indexes: StoredIndex[];
  backfill?: StoredBackfill;
  /** Whether any row of the table was ever written with a TTL. */
  hasExpiry: boolean;
  /** The longest default TTL that a member declares. Absent if one of them declares none. */
  ttlMs?: number;
  /**
   * The log time at which the table last got a default TTL after having none. Rows that did not
   * expire until then get their whole TTL from this time, so that the deploy deletes none at once.
   */
  ttlSince?: number;
  /** Set until a backfill has given the default TTL to the rows without an expiry. */
  needsTtl?: true;
}

export type DefaultTtl = Pick<StoredTable, "ttlMs" | "ttlSince">;

/**
 * Lists the indexes of each table, and which tables use TTLs. It is stored as one replicated row.
 *
 * Indexes are data, and their entries are ordinary rows. Any release can therefore maintain them,
 * and followers, snapshots and engines need no code for them.
 */
export interface Catalog {
  /** Absent in format 1. See {@link catalogFormat}. */
  format?: number;
  /** Lacks the tables that have never had an index, a schema or a TTL. */
  readonly tables: Map<string, StoredTable>;
  /** The ID of the next index that is added. */
  nextId: number;
  /** The IDs of removed indexes whose entries have yet to be deleted. */
  dropped: number[];
  /**
   * The changes of default TTLs whose earlier rows have yet to be swept, oldest first. A row that
   * had expired at the log time of a change stays expired, because a caller may have seen it
   * absent.
   */
  readonly ttlChanges: { table: string; at: number; previous: DefaultTtl }[];
  /**
   * The tables whose rows get a default TTL when the table gains one. In format 1, rows that were
   * older than their table's TTL never expired, and an upgrade must not delete them. A table is
   * therefore listed only once a cluster of version 2 has seen it empty, or declared without a TTL
   * by every member.
   */
  ttlHeirs?: string[];
}

/**
 * Format 2 adds `ttlHeirs`, `needsTtl` and the backfills of whole schemas. The two fields are
 * set only from cluster version 2, and code that knows only format 1 deletes such a backfill.
 */
export const catalogFormat = 2;

export const catalogKey: string = encodeKey("$settings", "catalog");

/**
 * The row that maps the ID of each index to the IDs of the members that declare it. It is not in
 * the catalog, because a change there reruns live queries.
 */
export const declarersKey: string = encodeKey("$settings", "declarers");

/** Decodes the catalog's row into a new object. A missing row is an empty catalog. */
export function decodeCatalog(row: Uint8Array | undefined): Catalog {
  if (row === undefined) return { tables: new Map(), nextId: 1, dropped: [], ttlChanges: [] };
  const catalog = decodeValue(row) as Catalog;
  if ((catalog.format ?? 1) <= catalogFormat) return catalog;
  const message = `The store's catalog has format ${catalog.format}, but this release reads up to ${catalogFormat}. Run the release of Octopii that wrote it, or a newer one.`;
  throw new StoreError("OCTOPII_SCHEMA_MISMATCH", message, {
    cause: new UnknownFormatError(message),
  });
}

/**
 * Compares two indexes by their fields and uniqueness, not their names. Renaming an index therefore
 * needs no rebuild, and changing its fields creates a new index.
 */
export const isSameIndex = (a: IndexDefinition, b: IndexDefinition): boolean =>
  a.isUnique === b.isUnique &&
  a.fields.length === b.fields.length &&
  a.fields.every((field, position) => field === b.fields[position]);

/** Stops maintaining some indexes, and marks their rows for deletion. */
export function dropIndexes(
  catalog: Catalog,
  isDropped: (table: string, index: StoredIndex) => boolean,
): void {
  for (const [name, table] of catalog.tables) {
    const dropped = table.indexes.filter((index) => isDropped(name, index));
    catalog.dropped.push(...dropped.map(({ id }) => id));
    table.indexes = table.indexes.filter((index) => !dropped.includes(index));
  }
}

export const findIndex = (
  catalog: Catalog,
  table: string,
  definition: IndexDefinition,
): StoredIndex | undefined =>
  catalog.tables.get(table)?.indexes.find((index) => isSameIndex(index, definition));
