import type { IndexDefinition } from "../../definition/define-table.js";
import type { IndexStatus } from "../../definition/table.js";
import { encodeKey } from "../encoding/keys.js";
import { decodeValue } from "../encoding/values.js";

/** An index that every write maintains, whatever its state and whichever code runs. */
export interface StoredIndex extends IndexDefinition {
  /** Never reused. It names the system table that holds the index. */
  readonly id: number;
  state: IndexStatus["state"];
}

/** What a write to a table has to maintain. */
export interface StoredTable {
  indexes: StoredIndex[];
  /** Set from the first write with a TTL. */
  hasExpiry: boolean;
}

/** The replicated description of indexes and expiry. It is one row, which changes rarely. */
export interface Catalog {
  /** Lacks the tables that have never had an index or a TTL. */
  readonly tables: Map<string, StoredTable>;
  nextId: number;
  /** The removed indexes whose rows have yet to be deleted. */
  dropped: number[];
  /** The newest release that has declared its indexes. */
  release?: { readonly version: number; readonly number: number; readonly fingerprint: string };
}

export const catalogKey: string = encodeKey("$settings", "catalog");

/** Returns a new copy. */
export const decodeCatalog = (row: Uint8Array | undefined): Catalog =>
  row === undefined ? { tables: new Map(), nextId: 1, dropped: [] } : (decodeValue(row) as Catalog);

/** Names do not matter, so renaming an index keeps it, and no code reads one with other fields. */
export const isSameIndex = (a: IndexDefinition, b: IndexDefinition): boolean =>
  a.isUnique === b.isUnique &&
  a.fields.length === b.fields.length &&
  a.fields.every((field, position) => field === b.fields[position]);

export const findIndex = (
  catalog: Catalog,
  table: string,
  definition: IndexDefinition,
): StoredIndex | undefined =>
  catalog.tables.get(table)?.indexes.find((index) => isSameIndex(index, definition));
