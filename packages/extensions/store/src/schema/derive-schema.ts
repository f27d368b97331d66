import { isDeepStrictEqual } from "node:util";
import type { NodeId } from "@octopii/interfaces";
import { type Catalog, findIndex, isSameIndex } from "../data/machine/catalog.js";
import { addTable } from "../data/tables/row-access.js";
import type { Tables } from "../definition/context.js";
import type { IndexDefinition } from "../definition/define-table.js";
import type { Manifests } from "./manifest.js";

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
  /**
   * The fields to backfill with their defaults. A field counts only once every member with this
   * table lists it, because other code could write rows without it after the backfill has passed.
   */
  backfill: readonly string[];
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
    for (const [name, { indexes, ttlMs, backfill = [] }] of manifest.tables) {
      const table = schema.get(name) ?? { indexes: [], ttlMs, backfill };
      schema.set(name, table);
      table.ttlMs = Math.max(table.ttlMs, ttlMs);
      table.backfill = table.backfill.filter((field) => backfill.includes(field));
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
export function applyTtls(catalog: Catalog, schema: DerivedSchema, now: number): void {
  for (const [name, { ttlMs }] of schema) if (ttlMs < Infinity) addTable(catalog, name);
  for (const [name, table] of catalog.tables) {
    const { ttlMs = Infinity } = schema.get(name) ?? {};
    const { ttlMs: previousMs = Infinity, ttlSince = 0 } = table;
    // A longer TTL would revive rows that have expired but are not deleted yet, although a caller
    // may have seen them absent. Record the change, so that they stay expired.
    if (table.hasExpiry && ttlMs > previousMs)
      catalog.ttlChanges.push({ table: name, at: now, previous: { ttlMs: previousMs, ttlSince } });
    // If the table had no TTL, the new one counts from now, or old rows would expire at once.
    if (table.hasExpiry && ttlMs < Infinity && previousMs === Infinity) table.ttlSince = now;
    if (ttlMs < Infinity) table.ttlMs = ttlMs;
    else delete table.ttlMs;
  }
}

/** Gives the catalog the indexes of `schema`. The index builder then writes their entries. */
export function applyIndexes(catalog: Catalog, schema: DerivedSchema): void {
  removeUndeclared(catalog, schema);
  for (const [name, { indexes }] of schema)
    for (const { isCurrent, declaredBy, ...index } of indexes) {
      const stored = findIndex(catalog, name, index);
      if (stored !== undefined) Object.assign(stored, index);
      else if (isCurrent)
        addTable(catalog, name).indexes.push({ ...index, id: catalog.nextId++, state: "building" });
    }
}

/** Starts a table's backfill from its first row whenever the list of fields changes. */
export function applyBackfills(catalog: Catalog, schema: DerivedSchema): void {
  for (const [name, { backfill }] of schema) if (backfill.length > 0) addTable(catalog, name);
  for (const [name, table] of catalog.tables) {
    const fields = schema.get(name)?.backfill ?? [];
    if (isDeepStrictEqual(fields, table.backfill?.fields ?? [])) continue;
    // A backfill stores its progress under its ID, as an index does, and is cleaned up like one.
    if (table.backfill) catalog.dropped.push(table.backfill.id);
    if (fields.length > 0) table.backfill = { id: catalog.nextId++, fields };
    else delete table.backfill;
  }
}

/** Stops maintaining the indexes that `schema` lacks, and marks their rows for deletion. */
export function removeUndeclared(catalog: Catalog, schema: DerivedSchema): void {
  for (const [name, table] of catalog.tables)
    table.indexes = table.indexes.filter((stored) => {
      const isDeclared = schema.get(name)?.indexes.some((index) => isSameIndex(index, stored));
      if (isDeclared !== true) catalog.dropped.push(stored.id);
      return isDeclared;
    });
}

/** Whether the cluster has every index that this code declares, in any state. */
export const hasIndexes = (catalog: Catalog, tables: Tables): boolean =>
  Object.entries(tables).every(([name, { indexes }]) =>
    indexes.every((index) => findIndex(catalog, name, index) !== undefined),
  );
