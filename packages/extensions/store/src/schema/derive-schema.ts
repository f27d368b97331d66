import { isDeepStrictEqual } from "node:util";
import type { NodeId } from "@octopii/interfaces";
import { getPrefixRange } from "../data/encoding/keys.ts";
import {
  type Catalog,
  dropIndexes,
  findIndex,
  isSameIndex,
  type StoredTable,
} from "../data/machine/catalog.ts";
import { hashRowSchema } from "../data/tables/hash-schema.ts";
import { addTable, type RowAccess } from "../data/tables/row-access.ts";
import type { Tables } from "../definition/context.ts";
import type { IndexDefinition } from "../definition/define-table.ts";
import type { StoreDefinition } from "../definition/definition.ts";
import type { Manifests } from "./manifest.ts";

/** An index that some member declares. */
export interface DerivedIndex extends IndexDefinition {
  readonly declaredBy: NodeId[];
  /**
   * Whether a member with the data's version declares it. If only newer versions do, its fields may
   * describe migrated rows, so it is kept if it exists, but not built before the migration.
   */
  isCurrent: boolean;
}

/** What the members' definitions require of one table. */
export interface DerivedTable {
  readonly indexes: DerivedIndex[];
  /** The longest default TTL, or Infinity if a member declares the table without one. */
  ttlMs: number;
  /** The shortest default TTL, or Infinity if no member declares one. */
  minTtlMs: number;
  /** The hashes of the schemas of the members that can use the data. */
  readonly schemas: Set<string | undefined>;
}

/** Each table that a member declares. */
export type DerivedSchema = ReadonlyMap<string, DerivedTable>;

/**
 * Computes the cluster's schema from what all members declare (invariant: declared schema).
 *
 * During a deploy, members run different code. If the leader's definition decided, one canary could
 * drop an index or expire rows that the other members need. So an index exists while any member
 * declares it, and the longest default TTL applies.
 * @param version - The schema version of the data. Code of an older version cannot read the data,
 *   so its indexes are left out. Its TTLs count, so that no row is lost.
 */
export function deriveSchema(manifests: Manifests, version: number): DerivedSchema {
  const schema = new Map<string, DerivedTable>();
  const declared = [...manifests].flatMap(([id, all]) => all.map((one) => [id, one] as const));
  for (const [id, manifest] of declared)
    for (const [name, { indexes, ttlMs, schema: hash }] of manifest.tables) {
      const table = schema.getOrInsertComputed(name, () => ({
        indexes: [],
        ttlMs,
        minTtlMs: ttlMs,
        schemas: new Set(),
      }));
      table.ttlMs = Math.max(table.ttlMs, ttlMs);
      table.minTtlMs = Math.min(table.minTtlMs, ttlMs);
      if (manifest.version >= version) table.schemas.add(hash);
      for (const index of manifest.version < version ? [] : indexes) {
        const known = table.indexes.find((one) => isSameIndex(one, index));
        const derived = known ?? { ...index, declaredBy: [], isCurrent: false };
        if (known === undefined) table.indexes.push(derived);
        if (!derived.declaredBy.includes(id)) derived.declaredBy.push(id);
        derived.isCurrent ||= manifest.version === version;
      }
    }
  return schema;
}

/** Gives the catalog the default TTLs of `schema`. */
export function applyTtls(catalog: Catalog, schema: DerivedSchema, access: RowAccess): void {
  const { now } = access;
  const heirs = new Set(catalog.ttlHeirs);
  for (const [name, { ttlMs, minTtlMs }] of schema) {
    if (ttlMs < Infinity) addTable(catalog, name);
    if (heirs.has(name)) continue;
    if (minTtlMs === Infinity || isEmpty(access, name)) heirs.add(name);
  }
  if (heirs.size > 0) catalog.ttlHeirs = [...heirs];
  for (const [name, table] of catalog.tables) {
    const { ttlMs = Infinity } = schema.get(name) ?? {};
    const { ttlMs: previousMs = Infinity, ttlSince = 0 } = table;
    // A longer TTL would revive rows that have expired but are not deleted yet, although a caller
    // may have seen them absent. Record the change, so that they stay expired.
    if (table.hasExpiry && ttlMs > previousMs)
      catalog.ttlChanges.push({ table: name, at: now, previous: { ttlMs: previousMs, ttlSince } });
    // If the table had no TTL, the new one counts from now, or old rows would expire at once.
    if (table.hasExpiry && ttlMs < Infinity && previousMs === Infinity) table.ttlSince = now;
    if (ttlMs === Infinity) delete table.needsTtl;
    else if (previousMs === Infinity && heirs.has(name) && !isEmpty(access, name)) {
      table.needsTtl = true;
      removeBackfill(catalog, table);
    }
    if (ttlMs < Infinity) table.ttlMs = ttlMs;
    else delete table.ttlMs;
  }
}

/** Gives the catalog the indexes of `schema`. The index builder then writes their entries. */
export function applyIndexes(catalog: Catalog, schema: DerivedSchema): void {
  dropIndexes(
    catalog,
    (name, stored) => !schema.get(name)?.indexes.some((index) => isSameIndex(index, stored)),
  );
  for (const [name, { indexes }] of schema)
    for (const { isCurrent, declaredBy, ...index } of indexes) {
      const stored = findIndex(catalog, name, index);
      if (stored !== undefined) Object.assign(stored, index);
      else if (isCurrent) {
        const table = addTable(catalog, name);
        table.indexes.push({ ...index, id: catalog.nextId++, state: "building" });
        // Only a pass finds out whether a rejected row lacks a value that this index needs.
        if (table.backfill?.invalidRows) removeBackfill(catalog, table);
      }
    }
}

/**
 * Starts a table's backfill from its first row if the leader's schema is new, or a TTL is due.
 *
 * While a member has another schema, the deploy may be rolled back to code that rejects the new
 * fields, or a wrong default may be corrected. The pass is partial until then.
 */
export function applyBackfills(
  catalog: Catalog,
  schema: DerivedSchema,
  access: RowAccess,
  { tables, release }: StoreDefinition,
): void {
  const known = new Set(catalog.tables.keys());
  for (const [name, own] of Object.entries(tables)) if (own.schema) addTable(catalog, name);
  for (const [name, table] of catalog.tables) {
    const own = Object.hasOwn(tables, name) ? tables[name] : undefined;
    if (own === undefined || !(own.schema || table.needsTtl)) {
      removeBackfill(catalog, table);
      continue;
    }
    const fields = [own.schema ? hashRowSchema(own.schema, release) : "no schema"];
    const isPartial = (schema.get(name)?.schemas.size ?? 0) > 1;
    const { backfill } = table;
    const isSame = isDeepStrictEqual(fields, backfill?.fields);
    if (isSame && (isPartial || !backfill?.isPartial)) continue;
    const hasEntries = isSame && backfill?.skippedRows === 0;
    removeBackfill(catalog, table);
    if (!isEmpty(access, name))
      table.backfill = {
        id: catalog.nextId++,
        fields,
        ...(isPartial && { isPartial }),
        ...(hasEntries && { hasEntries }),
      };
    else {
      table.backfill = { id: 0, fields, skippedRows: 0 };
      delete table.needsTtl;
    }
    if (!known.has(name) || backfill?.isBare) table.backfill.isBare = true;
  }
}

function removeBackfill(catalog: Catalog, table: StoredTable): void {
  // An unfinished pass stores its position as an index does, and is cleaned up like one.
  if (table.backfill && table.backfill.skippedRows === undefined)
    catalog.dropped.push(table.backfill.id);
  delete table.backfill;
}

function isEmpty({ reader }: RowAccess, table: string): boolean {
  const [first] = reader.range(...getPrefixRange(table), false, true);
  return first === undefined;
}

/** Whether the cluster has every index that this code declares, in any state. */
export const hasIndexes = (catalog: Catalog, tables: Tables): boolean =>
  Object.entries(tables).every(([name, { indexes }]) =>
    indexes.every((index) => findIndex(catalog, name, index) !== undefined),
  );
