import type { Path } from "@octopii/common";
import { hasFields } from "@octopii/machine-common";
import { readExpiry } from "../data/encoding/expiry.ts";
import { getPrefixRange, getTableName } from "../data/encoding/keys.ts";
import { decodeValue, encodeValue } from "../data/encoding/values.ts";
import { findIndex } from "../data/machine/catalog.ts";
import { fillDefaults, getBackfill, restartBackfill } from "../data/tables/defaults.ts";
import { getRowExpiry } from "../data/tables/expiries.ts";
import { ForeignFields, isList } from "../data/tables/inspect-row.ts";
import { mayHaveDefault } from "../data/tables/may-have-default.ts";
import { addTable, updateCatalog } from "../data/tables/row-access.ts";
import type { MigrationHooks, TableBinding } from "../data/tables/row-range.ts";
import { writeRow } from "../data/tables/write-row.ts";
import type { TableDefinition } from "../definition/define-table.ts";
import { defineDatabase } from "../execution/executor/define-database.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { MigrationPlan } from "./migration-plan.ts";
import { readOldRow } from "./row-preparation.ts";
import { writeDespiteIndexes } from "./write-despite-indexes.ts";

/** The methods of a table that do not return or keep anything of a stored row. */
const blindWrites: readonly unknown[] = ["insert", "set", "delete"];
const writes: readonly unknown[] = [...blindWrites, "update", "expire"];

/**
 * What reads do about the defaults of `from`, in the rows that the step has not written.
 *
 * - `stored`: nothing, because the preparation has written them.
 * - `checked`: add them, and fail for a row that does not fit. No earlier step has written the row.
 * - `added`: add them to any row. Octopii 0.1.0 has begun the migration, and did so too.
 */
export type Defaults = "stored" | "checked" | "added";

/**
 * The tables as one step of a migration sees them. It reads them as `from` declares them, and the
 * next declaration checks its writes.
 */
export class MigrationTables implements MigrationHooks {
  readonly #tx: Transaction;
  readonly #plan: MigrationPlan;
  readonly #defaults: Defaults;
  readonly #correctedTables: readonly string[];
  readonly #writtenRows = new Set<string>();
  /** The rows that were read or replaced since the last {@link expectNoNewNaN}, as they were. */
  readonly #before = new Map<string, Uint8Array | undefined>();
  /** The places of the NaNs in the rows that were written since then. */
  readonly #nans = new Map<string, Path[]>();
  #hasDroppedIndex = false;
  /** The rows to which a read has added a default that differs on each call. */
  readonly #volatileRows = new Map<string, Uint8Array>();

  /** @param correctedTables - Those whose schema in `from` has changed since the preparation. */
  constructor(
    tx: Transaction,
    plan: MigrationPlan,
    defaults: Defaults,
    correctedTables: readonly string[] = [],
  ) {
    this.#tx = tx;
    this.#plan = plan;
    this.#defaults = defaults;
    this.#correctedTables = correctedTables;
  }

  /** Creates the `db` of the migration's functions. */
  createDatabase(): object {
    const { from, next } = this.#plan;
    // A later `from` may have a schema although no current table has one.
    this.#tx.foreignFields = new ForeignFields();
    const names = [...new Set([...from.keys(), ...next.keys()])];
    const db = new (defineDatabase([]))(this.#tx);
    for (const name of names) {
      const get = () => this.#restrict(name, this.#tx.table(name, this.bind(name)));
      Object.defineProperty(db, name, { enumerable: true, get });
    }
    return db;
  }

  bind(table: string): TableBinding {
    const [from, next] = [this.#plan.from.get(table), this.#plan.next.get(table)];
    const indexes = from?.indexes ?? [];
    const { ttlMs } = (next ?? from) as TableDefinition;
    return { kind: "table", schema: next?.schema, ttlMs, indexes, migration: this };
  }

  /** Returns a table whose members throw if the migration's declaration does not allow them. */
  #restrict(name: string, table: object): object {
    const plan = this.#plan;
    const { rows } = plan.migration;
    const findProblem = (member: unknown): string | null => {
      if (rows !== undefined && writes.includes(member))
        return "A function in rows cannot write to db. Use a step";
      if (plan.isInRows(name))
        return "The table is in rows, so it is half converted. Use a step, or two versions";
      if (plan.from.has(name) || blindWrites.includes(member)) return null;
      return `Declare the table in migrations[${plan.version}].from, even if it is new`;
    };
    const get = (member: string | symbol): unknown => {
      const value: unknown = Reflect.get(table, member);
      if (member !== "by") return typeof value === "function" ? value.bind(table) : value;
      const findIndexProblem = (index: unknown) => this.#findIndexProblem(name, index);
      return guard(`db.${name}.by`, value as object, findIndexProblem);
    };
    return guard(`db.${name}`, table, findProblem, get);
  }

  #findIndexProblem(table: string, name: unknown): string | null {
    const { schema, indexes = [] } = this.#plan.from.get(table) ?? {};
    const index = indexes.find((one) => one.name === name);
    if (index === undefined) return `Declare the index in migrations[${this.#plan.version}].from`;
    const hasDefault = (field: string) => schema !== undefined && mayHaveDefault(schema, field);
    if (this.#defaults === "added" && index.fields.some(hasDefault))
      return "Octopii 0.1.0 has begun this migration, so the index may lack a default. Finish it on that release";
    // In a trial, the index may only be waiting for the preparation.
    const mayBeUnbuilt = this.#defaults === "checked" && !this.#hasDroppedIndex;
    if (mayBeUnbuilt || findIndex(this.#tx.catalog, table, index) !== undefined) return null;
    return "The next version lacks the index, and the migration has written a row that it would reject, or began without it. Read the table by its keys";
  }

  read(table: string, rowKey: string, stored: Uint8Array): unknown {
    if (!this.#before.has(rowKey)) this.#before.set(rowKey, new Uint8Array(stored));
    const structures = this.#tx.getStructures(table);
    const schema = this.#plan.from.get(table)?.schema;
    if (schema === undefined || this.#writtenRows.has(rowKey)) return structures.decode(stored);
    // A field that an earlier release has removed stays in its row, also in another table.
    this.#tx.foreignFields?.add(schema, structures, stored);
    if (this.#defaults === "stored") {
      // An earlier step may have converted the row, so it is unknown whether the default is due.
      const isCorrected = this.#correctedTables.includes(table);
      const [field] = isCorrected ? fillDefaults(schema, structures, stored).added : [];
      if (field === undefined) return structures.decode(stored);
      throw new Error(
        `A row lacks the default of ${field.name}, and migrations[${this.#plan.version}].from.${table} has changed since the first step. Make that field optional there, and give its default with ?? in the step.`,
      );
    }
    const filled = this.#volatileRows.get(rowKey);
    if (filled !== undefined) return decodeValue(filled);
    const { row, added } =
      this.#defaults === "checked"
        ? readOldRow(this.#tx, this.#plan, table, rowKey, stored)
        : fillDefaults(schema, structures, stored);
    // The migration may keep these fields, as it may the stored ones.
    for (const { name } of added) this.#tx.foreignFields?.addName(name);
    if (added.some(({ isVolatile }) => isVolatile))
      this.#volatileRows.set(rowKey, encodeValue(row));
    return row;
  }

  /**
   * The catalog has the TTLs of the running members, whose code may no longer have this table. A
   * step that copies a row's expiry would then make the row permanent.
   */
  getExpiry(table: string, stored: Uint8Array): number {
    const ttlMs = this.#plan.from.get(table)?.ttlMs;
    const { at, writtenAt } = readExpiry(stored);
    if (writtenAt === undefined || ttlMs === undefined)
      return getRowExpiry(this.#tx, table, stored);
    const expiresAt = Math.max(at, writtenAt + ttlMs);
    return expiresAt > this.#tx.now ? expiresAt : this.#tx.now + ttlMs;
  }

  write(rowKey: string, value: unknown, write: () => void): void {
    const tx = this.#tx;
    if (!this.#before.has(rowKey)) this.#before.set(rowKey, tx.reader.get(rowKey));
    const table = getTableName(rowKey);
    if (writeDespiteIndexes(tx, table, (index) => this.#plan.isConstraint(table, index), write))
      this.#hasDroppedIndex = true;
    this.#writtenRows.add(rowKey);
    // The write has refused a cycle.
    this.#nans.set(rowKey, listNaNs(value));
  }

  /** Commands may have stored a NaN, and a migration must be able to move it. */
  expectNoNewNaN(): void {
    const written = [...this.#nans].filter(([, paths]) => paths.length > 0);
    const before = written.length > 0 ? [...this.#before] : [];
    this.#nans.clear();
    this.#before.clear();
    const toPlaces = (rowKey: string, paths: Path[]): string[] =>
      paths.map((path) => [getTableName(rowKey), ...path].join("."));
    const newPlaces = written.flatMap(([rowKey, paths]) => toPlaces(rowKey, paths));
    const oldPlaces = before.flatMap(([rowKey, stored]) => {
      const row = stored && this.#tx.getStructures(getTableName(rowKey)).decode(stored);
      return toPlaces(rowKey, listNaNs(row));
    });
    if (newPlaces.length <= oldPlaces.length) return;
    const [place = newPlaces[0]] = new Set(newPlaces).difference(new Set(oldPlaces));
    throw new Error(
      `Migration ${this.#plan.version} stores NaN at ${place}. Correct the names that it reads, and give an optional number a default with ??.`,
    );
  }

  /**
   * Call it before the step. A table that no member declares may be new in a skipped release, which
   * would have recorded that its rows get a later TTL; see `Catalog.ttlHeirs`.
   */
  recordNewTables(): void {
    const { reader, catalog } = this.#tx;
    const isNew = (table: string): boolean => {
      if (catalog.ttlHeirs?.includes(table)) return false;
      const [first] = reader.range(...getPrefixRange(table), false, true);
      return first === undefined;
    };
    const tables = [...this.#plan.next.keys()].filter(isNew);
    if (tables.length === 0) return;
    updateCatalog(this.#tx, (changed) => {
      changed.ttlHeirs = [...(changed.ttlHeirs ?? []), ...tables];
    });
  }

  /** Call it after the step. */
  finish(): void {
    const tx = this.#tx;
    // The step may have copied a random ID elsewhere, so its row has to keep that ID.
    for (const [rowKey, filled] of this.#volatileRows) {
      if (this.#writtenRows.has(rowKey)) continue;
      const table = getTableName(rowKey);
      writeRow(tx, table, rowKey, tx.getStructures(table).encode(tx, rowKey, decodeValue(filled)));
    }
    // The step's rows may lack the defaults and the TTL of a later release.
    for (const table of new Set(this.#writtenRows.values().map(getTableName))) {
      const { schema, release, ttlMs } = this.#plan.next.get(table) ?? {};
      const { tables, ttlHeirs = [] } = tx.catalog;
      const lacksTtl = (ttlMs ?? Infinity) === Infinity && tables.get(table)?.ttlMs !== undefined;
      const needsTtl = lacksTtl && ttlHeirs.includes(table);
      if (needsTtl)
        updateCatalog(tx, (catalog) => {
          addTable(catalog, table).needsTtl = true;
        });
      if (needsTtl || !schema || !getBackfill(tx, { table, schema, release }))
        restartBackfill(tx, table);
    }
  }
}

/** Returns a view of `target` that throws for a member with a problem. */
function guard(
  path: string,
  target: object,
  findProblem: (member: string) => string | null,
  get = (member: string | symbol): unknown => Reflect.get(target, member),
): object {
  return new Proxy(target, {
    get(_, member) {
      const problem = typeof member === "string" ? findProblem(member) : null;
      if (problem === null) return get(member);
      throw new TypeError(`${path}.${String(member)} is not available. ${problem}`);
    },
  });
}

function listNaNs(value: unknown, path: Path = [], found: Path[] = []): Path[] {
  if (Number.isNaN(value) || (value instanceof Map && value.has(Number.NaN))) found.push(path);
  const visit = (child: unknown, key: string | number): void => {
    if (typeof child === "object" || Number.isNaN(child)) listNaNs(child, [...path, key], found);
  };
  if (isList(value)) value.values().forEach(visit);
  else if (hasFields(value)) for (const key of Object.keys(value)) visit(value[key], key);
  return found;
}
