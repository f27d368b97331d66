import { getFieldKey } from "@octopii/common";
import { getPrefixRange } from "../data/encoding/keys.ts";
import type { StoredIndex } from "../data/machine/catalog.ts";
import { fillDefaults } from "../data/tables/defaults.ts";
import { hasMissingValue, hasSameEntries, isPresent } from "../data/tables/index-entries.ts";
import { mayHaveDefault } from "../data/tables/may-have-default.ts";
import { writeRow } from "../data/tables/write-row.ts";
import type { Tables } from "../definition/context.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import { maxStepReadBytes, maxStepRows, readStepRows } from "./backfill-rows.ts";

/** How a step has used an index. */
export interface Lookup {
  readonly table: string;
  readonly index: StoredIndex;
  /** The fields for which it has looked up `missing`. */
  readonly soughtAsMissing: Set<string>;
}

/** A step has looked in an index that may list rows without their defaults. */
export class UnfilledIndexError extends Error {
  readonly lookup: Lookup;

  constructor(lookup: Lookup) {
    super("An index may lack a default.");
    this.lookup = lookup;
  }
}

/**
 * Writes the defaults that a migration's lookups need. A migration runs before any backfill, so it
 * cannot wait for one as a call does.
 */
export class IndexFiller {
  readonly #tables: Tables;
  /**
   * For the ID of each index, the row key before which no row needs a write, or null for all rows.
   * A transaction may be discarded, so this passes a written row only when a later one has read it.
   */
  readonly #positions = new Map<number, string | null>();
  /** The transaction that has written the last rows of each index. */
  readonly #completedIn = new Map<number, Transaction>();

  constructor(tables: Tables) {
    this.#tables = tables;
  }

  /** @throws {UnfilledIndexError} if a lookup may have missed a row. */
  expectFilled(tx: Transaction, lookups: Iterable<Lookup>): void {
    for (const lookup of lookups) {
      const { table, index } = lookup;
      const schema = this.#tables[table]?.schema;
      if (this.#positions.get(index.id) === null || this.#completedIn.get(index.id) === tx)
        continue;
      if (schema && index.fields.some((field) => mayHaveDefault(schema, field)))
        throw new UnfilledIndexError(lookup);
    }
  }

  /**
   * Returns false if the work must continue in another transaction.
   * @param hidden - The keys of the fields that the migration fills itself.
   */
  fill(tx: Transaction, lookup: Lookup, hidden: Set<string>, isLate: () => boolean): boolean {
    const { id } = lookup.index;
    const [start, end] = getPrefixRange(lookup.table);
    let from = this.#positions.get(id) ?? start;
    let hasWritten = false;
    for (;;) {
      const budget = { rows: maxStepRows, bytes: maxStepReadBytes };
      const { rows, isAtEnd } = readStepRows(tx, from, end, budget);
      for (const [rowKey, stored] of rows) {
        hasWritten = this.#fillRow(tx, lookup, hidden, rowKey, stored) || hasWritten;
        from = `${rowKey}\0`;
        if (!hasWritten) this.#positions.set(id, from);
        if (hasWritten && tx.isLarge) return false;
      }
      if (isAtEnd) break;
      if (isLate()) return false;
    }
    if (hasWritten) this.#completedIn.set(id, tx);
    else this.#positions.set(id, null);
    return true;
  }

  /** Leaves out the defaults of other fields, which may belong to a later version. */
  #fillRow(
    tx: Transaction,
    { table, index, soughtAsMissing }: Lookup,
    hidden: Set<string>,
    rowKey: string,
    stored: Uint8Array,
  ): boolean {
    const schema = this.#tables[table]?.schema;
    const structures = tx.getStructures(table);
    const before = structures.decode(stored);
    if (!schema || !hasMissingValue(table, index, rowKey, before) || !isPresent(tx, rowKey))
      return false;
    const { row, added } = fillDefaults(schema, structures, stored);
    for (const { path, parent, name, value } of added) {
      const prefix = `${path.join(".")}.`;
      const fields = index.fields.filter((one) => `${one.replace("[]", "")}.`.startsWith(prefix));
      if (fields.length === 0 || hidden.has(getFieldKey(table, name))) delete parent[name];
      else if (value !== null && fields.some((one) => soughtAsMissing.has(one)))
        throw new Error(
          `It looks up \`missing\` for ${name} in index ${index.name} of table ${table}, and may mean the rows that only lack their default. Add that default in a release of its own: a later one if the migration must find those rows, and otherwise an earlier one.`,
        );
    }
    if (hasSameEntries(table, index, rowKey, before, row)) return false;
    tx.attempt(() => writeRow(tx, table, rowKey, structures.encode(tx, rowKey, row)));
    return true;
  }
}
