import { type Catalog, dropIndexes, isSameIndex } from "../data/machine/catalog.ts";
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

  /** Lists the indexes that the migration may read. A converter cannot read its own table. */
  listReadIndexes(table: string): readonly IndexDefinition[] {
    return this.isInRows(table) ? [] : (this.from.get(table)?.indexes ?? []);
  }

  /** Whether the migration's writes to a table must satisfy an index. */
  isConstraint(table: string, index: IndexDefinition): boolean {
    return hasIndex(this.next.get(table)?.indexes ?? [], index);
  }

  /** Drops the indexes that the migration does not read, and that no later declaration has. */
  dropUnused(catalog: Catalog): void {
    dropIndexes(catalog, (table, index) => {
      const current = this.#definition.tables[table]?.indexes ?? [];
      const used = [...this.listReadIndexes(table), ...current];
      return !this.isConstraint(table, index) && !hasIndex(used, index);
    });
  }
}

const hasIndex = (indexes: readonly IndexDefinition[], index: IndexDefinition): boolean =>
  indexes.some((one) => isSameIndex(one, index));
