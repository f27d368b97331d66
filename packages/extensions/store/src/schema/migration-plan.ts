import { type Catalog, isSameIndex } from "../data/machine/catalog.ts";
import type { IndexDefinition, TableDefinition } from "../definition/define-table.ts";
import type { StoreDefinition } from "../definition/definition.ts";
import type { Migration } from "../definition/migration.ts";

/** One migration, with the declarations of the tables before and after it. */
export class MigrationPlan {
  readonly version: number;
  readonly migration: Migration;
  readonly from: ReadonlyMap<string, TableDefinition>;
  /** The first later declaration of each table: a later `from`, or else the current one. */
  readonly next: ReadonlyMap<string, TableDefinition>;
  readonly #definition: StoreDefinition;

  constructor(definition: StoreDefinition, version: number) {
    const { migrations, tables, version: lastVersion } = definition;
    this.version = version;
    this.migration = migrations[version] as Migration;
    this.from = new Map(Object.entries(this.migration.from));
    const declarations = Object.entries(tables);
    for (let later = lastVersion; later > version; later--)
      declarations.push(...Object.entries(migrations[later]?.from ?? {}));
    this.next = new Map(declarations);
    this.#definition = definition;
  }

  /** Returns, for each table, the first migration from this one on whose `from` has it. */
  findFirstReaders(): Map<string, MigrationPlan> {
    const readers = new Map<string, MigrationPlan>();
    for (let version = this.version; version <= this.#definition.version; version++) {
      const plan = version === this.version ? this : new MigrationPlan(this.#definition, version);
      for (const table of plan.from.keys()) readers.getOrInsert(table, plan);
    }
    return readers;
  }

  isInRows(table: string): boolean {
    return Object.hasOwn(this.migration.rows ?? {}, table);
  }

  /**
   * Lists the indexes through which the migration reads a table. A unique index that the next
   * version lacks could reject the rows that a `step` writes, so a step reads a copy that is not
   * unique.
   */
  listReadIndexes(table: string): IndexDefinition[] {
    if (this.isInRows(table)) return [];
    const next = this.migration.step && this.next.get(table);
    return (this.from.get(table)?.indexes ?? []).map((index) =>
      next === undefined || hasIndex(next.indexes, index) ? index : { ...index, isUnique: false },
    );
  }

  /**
   * Drops the indexes that neither the migration nor a later version needs, because they might
   * reject its rows.
   * @param others - Returns further indexes of a table that stay.
   */
  dropIndexes(catalog: Catalog, others?: (table: string) => readonly IndexDefinition[]): void {
    for (const [name, table] of catalog.tables) {
      const kept = [
        ...this.listReadIndexes(name),
        ...(this.next.get(name)?.indexes ?? []),
        ...(this.#definition.tables[name]?.indexes ?? []).filter(({ isUnique }) => !isUnique),
        ...(others?.(name) ?? []),
      ];
      for (const index of table.indexes) if (!hasIndex(kept, index)) catalog.dropped.push(index.id);
      table.indexes = table.indexes.filter((index) => hasIndex(kept, index));
    }
  }
}

const hasIndex = (indexes: readonly IndexDefinition[], index: IndexDefinition): boolean =>
  indexes.some((one) => isSameIndex(one, index));
