import { describeIssues, getErrorMessage } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import { noExpiry, readExpiry, withoutExpiry } from "../data/encoding/expiry.ts";
import { findIndex, isSameIndex, type StoredIndex } from "../data/machine/catalog.ts";
import { type FilledRow, fillDefaults, parseStoredRow } from "../data/tables/defaults.ts";
import {
  findOwner,
  findProblem,
  isExclusive,
  isPresent,
  listEntries,
  readProblems,
  toIndexEntries,
} from "../data/tables/index-entries.ts";
import { addTable, type RowAccess, updateCatalog } from "../data/tables/row-access.ts";
import { writeRow } from "../data/tables/write-row.ts";
import type { IndexDefinition, TableDefinition } from "../definition/define-table.ts";
import { StoreError } from "../definition/errors.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import { buildIndexes } from "./build-indexes.ts";
import { EntryOwners } from "./entry-owners.ts";
import { RowError } from "./migration-errors.ts";
import type { MigrationPlan } from "./migration-plan.ts";
import { type RowPosition, visitRows } from "./visit-rows.ts";
import { writeDespiteIndexes } from "./write-despite-indexes.ts";

/** Where a {@link RowPreparation} continues. */
export type PreparationPosition =
  { readonly phase: "check" | "fill"; readonly rows: RowPosition } | { readonly phase: "index" };

/**
 * Brings the rows to a migration's `from`, as the last release of that version would have done if
 * it had not been skipped. It checks all rows without writing, then writes the missing defaults and
 * TTLs, and then builds the missing indexes.
 *
 * The old code can still use the data after any of this, and may write rows that lack a default.
 * The position is therefore not stored. A new leader starts again, and writes only what is left.
 */
export class RowPreparation {
  /** The tables in which the check has found a row without a default or its TTL. */
  readonly outdatedTables: Set<string> = new Set();
  readonly #plan: MigrationPlan;
  /**
   * The check also covers the tables that only later migrations read. Finding a bad row there after
   * this migration would be too late for a rollback.
   */
  readonly #readers: ReadonlyMap<string, MigrationPlan>;
  readonly #clock: Clock;
  /** The row that has each unique value, for the values that no stored index has. */
  #owners = new EntryOwners();

  constructor(plan: MigrationPlan, clock: Clock) {
    this.#plan = plan;
    this.#readers = plan.findFirstReaders();
    this.#clock = clock;
  }

  /**
   * Runs one short slice. Pass its result to the next call only once `tx` has committed.
   * @returns Null when the rows are ready.
   */
  run(tx: Transaction, position: PreparationPosition | undefined): PreparationPosition | null {
    if (position?.phase === "index") return this.#buildIndexes(tx) ? null : position;
    if (position?.phase === "fill") {
      const rows = visitRows(tx, position.rows, this.#clock, (...row) => this.#fillRow(tx, ...row));
      return rows === null ? { phase: "index" } : { phase: "fill", rows };
    }
    const rows = this.check(tx, position?.rows);
    if (rows !== null) return { phase: "check", rows };
    if (this.outdatedTables.size === 0) return this.run(tx, { phase: "index" });
    return { phase: "fill", rows: { tables: [...this.outdatedTables] } };
  }

  /**
   * Checks the next rows. The rows may change between two calls.
   * @returns Null after the last row.
   * @throws {RowError} if a row does not fit `from`.
   */
  check(view: RowAccess, position: RowPosition | undefined): RowPosition | null {
    const needsCheck = (table: string): boolean => {
      const { schema, ttlMs, indexes } = this.#getTable(table);
      const isUnready = (one: IndexDefinition) => !isReady(view, table, one);
      return schema !== undefined || ttlMs !== undefined || indexes.some(isUnready);
    };
    const start = position ?? { tables: [...this.#readers.keys()].filter(needsCheck) };
    const next = visitRows(view, start, this.#clock, (...row) => this.#checkRow(view, ...row));
    if (next === null) this.#owners = new EntryOwners();
    return next;
  }

  #getTable(table: string): TableDefinition {
    return this.#getPlan(table).from.get(table) as TableDefinition;
  }

  #getPlan(table: string): MigrationPlan {
    return this.#readers.get(table) as MigrationPlan;
  }

  #checkRow(view: RowAccess, table: string, rowKey: string, stored: Uint8Array): void {
    const plan = this.#getPlan(table);
    const { row, added } = readOldRow(view, plan, table, rowKey, stored);
    const { schema, indexes } = this.#getTable(table);
    const isOutdated = added.length > 0 || this.#findMissingTtl(view, table, stored) !== undefined;
    if (isOutdated && plan === this.#plan) this.outdatedTables.add(table);
    for (const index of indexes)
      if (added.length > 0 || !isReady(view, table, index))
        this.#checkEntries(view, table, index, rowKey, row);
    // Some libraries do not validate a default.
    if (schema !== undefined && added.length > 0) expectValid(plan, table, rowKey, row);
  }

  #checkEntries(
    view: RowAccess,
    table: string,
    declared: IndexDefinition,
    rowKey: string,
    row: unknown,
  ): void {
    const plan = this.#getPlan(table);
    const stored = findIndex(view.catalog, table, declared);
    const index: StoredIndex = stored ?? { ...declared, id: 0, state: "building" };
    const entries = toIndexEntries(table, index, rowKey, row);
    if (entries instanceof Error) throw createMisfit(plan, table, rowKey, entries.message);
    for (const [entryKey, values] of entries) {
      if (!isExclusive(index, values)) continue;
      const other =
        this.#owners.get(table, declared.name, entryKey) ?? findOwner(view, table, entryKey);
      // During a trial, the old code may have changed the other row since it was checked.
      if (other !== undefined && other !== rowKey && isPresent(view, other)) {
        const bytes = view.reader.get(other) as Uint8Array;
        const { row: otherRow } = readOldRow(view, plan, table, other, bytes);
        if (listEntries(table, index, other, otherRow).has(entryKey))
          throw this.#createDuplicate(table, declared, rowKey);
      }
      this.#owners.set(table, declared.name, entryKey, rowKey);
    }
  }

  #createDuplicate(table: string, { name }: IndexDefinition, rowKey: string): RowError {
    const problem = `Another row has its values of the unique index ${name}.`;
    return createMisfit(this.#getPlan(table), table, rowKey, problem);
  }

  /** Returns the TTL that a backfill would have given a row; see `Catalog.ttlHeirs`. */
  #findMissingTtl({ catalog }: RowAccess, table: string, stored: Uint8Array): number | undefined {
    const { ttlMs = Infinity } = this.#getTable(table);
    const isDue = ttlMs < Infinity && readExpiry(stored) === noExpiry;
    return isDue && catalog.ttlHeirs?.includes(table) ? Math.ceil(ttlMs) : undefined;
  }

  #fillRow(tx: Transaction, table: string, rowKey: string, stored: Uint8Array): void {
    const { row, added } = readOldRow(tx, this.#plan, table, rowKey, stored);
    const ttlMs = this.#findMissingTtl(tx, table, stored);
    if (added.length === 0 && ttlMs === undefined) return;
    const expiry = ttlMs === undefined ? undefined : { at: tx.now + ttlMs, writtenAt: tx.now };
    try {
      // The skipped release would have dropped an index that rejects one of its defaults.
      const { indexes } = this.#getTable(table);
      const isOwn = (index: StoredIndex) => indexes.some((one) => isSameIndex(one, index));
      const value =
        added.length > 0 ? tx.getStructures(table).encode(tx, rowKey, row) : withoutExpiry(stored);
      writeDespiteIndexes(tx, table, isOwn, () => writeRow(tx, table, rowKey, value, { expiry }));
    } catch (cause) {
      throw createMisfit(this.#plan, table, rowKey, getErrorMessage(cause), { cause });
    }
  }

  /** Runs one step of the builds. Returns whether all indexes were ready. */
  #buildIndexes(tx: Transaction): boolean {
    const plan = this.#plan;
    const unready = [...plan.from].flatMap(([table, { indexes }]) =>
      // A converter cannot read the indexes of its own table, so only their constraints matter.
      [...indexes.filter(({ isUnique }) => isUnique), ...plan.listReadIndexes(table)]
        .filter((index) => !isReady(tx, table, index))
        .map((index) => ({ table, index })),
    );
    if (unready.length === 0) return true;
    updateCatalog(tx, (catalog) => {
      for (const { table, index } of unready)
        if (findIndex(catalog, table, index) === undefined)
          addTable(catalog, table).indexes.push({
            ...index,
            id: catalog.nextId++,
            state: "building",
          });
    });
    const noSpaceReason = buildIndexes(tx);
    if (noSpaceReason !== null) throw new StoreError("OCTOPII_NO_SPACE", noSpaceReason);
    for (const { table, index } of unready) {
      const stored = findIndex(tx.catalog, table, index) as StoredIndex;
      const [rowKey] = stored.state === "failed" ? readProblems(tx, table, stored.id) : [];
      if (rowKey !== undefined && findProblem(tx, table, stored, rowKey) !== null)
        throw this.#createDuplicate(table, index, rowKey);
    }
    return false;
  }
}

const isReady = ({ catalog }: RowAccess, table: string, index: IndexDefinition): boolean =>
  findIndex(catalog, table, index)?.state === "ready";

/**
 * Decodes a row that the migration has not written, with the defaults of `from`.
 * @throws {RowError} if the row does not fit `from`.
 */
export function readOldRow(
  view: RowAccess,
  plan: MigrationPlan,
  table: string,
  rowKey: string,
  stored: Uint8Array,
): Pick<FilledRow, "row" | "added"> {
  const schema = plan.from.get(table)?.schema;
  const structures = view.getStructures(table);
  if (schema === undefined) return { row: structures.decode(stored), added: [] };
  const filled = fillDefaults(schema, structures, stored);
  if (filled.isValid) return filled;
  expectValid(plan, table, rowKey, structures.decode(stored));
  throw createMisfit(plan, table, rowKey, "A default of the schema is not plain data.");
}

function expectValid(plan: MigrationPlan, table: string, rowKey: string, row: unknown): void {
  const schema = plan.from.get(table)?.schema;
  const issues = schema === undefined ? [] : parseStoredRow(schema, row).issues;
  if (issues.length > 0)
    throw createMisfit(plan, table, rowKey, `${describeIssues(issues).summary}.`);
}

function createMisfit(
  { version }: MigrationPlan,
  table: string,
  rowKey: string,
  problem: string,
  options?: ErrorOptions,
): RowError {
  const message = `A row does not fit migrations[${version}].from.${table}: ${problem} If the row is correct, loosen that declaration.`;
  return new RowError(rowKey, message, options);
}
