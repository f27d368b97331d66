import type { Clock } from "@octopii/interfaces";
import { decodeKey } from "../data/encoding/keys.ts";
import type { ConverterContext } from "../definition/migration.ts";
import { type Key, missing } from "../definition/table.ts";
import type { Transaction } from "../execution/executor/transaction.ts";
import type { MigrationPlan } from "./migration-plan.ts";
import type { MigrationTables } from "./migration-tables.ts";
import { visitRows } from "./visit-rows.ts";
import { writeConvertedRow } from "./write-converted-row.ts";

/**
 * The stored cursor of a migration with `rows`. It names the tables, because a corrected release
 * may list them in another order.
 */
export interface RowsCursor {
  readonly converted: readonly string[];
  readonly table: string;
  /** The row key at which `table` continues. Absent at its start. */
  readonly from?: string | undefined;
}

/** Whether a migration with `rows` has passed a row. */
export const isConverted = (cursor: RowsCursor, table: string, rowKey: string): boolean =>
  cursor.converted.includes(table) || (table === cursor.table && rowKey < (cursor.from ?? ""));

/** One step of a migration with `rows`, which converts a page of them. */
export class RowConversion {
  /** The row that is being converted, or at which the step has failed. */
  rowKey: string | undefined;
  readonly #tx: Transaction;
  readonly #plan: MigrationPlan;
  readonly #tables: MigrationTables;

  constructor(tx: Transaction, plan: MigrationPlan, tables: MigrationTables) {
    this.#tx = tx;
    this.#plan = plan;
    this.#tables = tables;
  }

  /** Returns the cursor of the next step, or undefined after the last row. */
  run(
    context: Omit<ConverterContext, "key">,
    cursor: RowsCursor | undefined,
    clock: Clock,
  ): RowsCursor | undefined {
    const { rows = {} } = this.#plan.migration;
    if (cursor !== undefined && !this.#plan.isInRows(cursor.table))
      throw new Error(`The table ${cursor.table} is half converted. Put it back in rows`);
    const converted = cursor?.converted ?? [];
    // Otherwise `db` would return its converted rows as those of `from`.
    const omitted = converted.find((name) => !this.#plan.isInRows(name));
    if (omitted !== undefined)
      throw new Error(`The table ${omitted} is converted. Put it back in rows, which skips it`);
    const names = new Set([...(cursor ? [cursor.table] : []), ...Object.keys(rows)]);
    const tables = [...names].filter((name) => !converted.includes(name));
    const end = visitRows(this.#tx, { tables, from: cursor?.from }, clock, (...row) =>
      this.#convert(context, ...row),
    );
    this.rowKey = undefined;
    if (end === null) return undefined;
    const finished = tables.slice(0, -end.tables.length);
    const table = end.tables[0] as string;
    return { converted: [...converted, ...finished], table, from: end.from };
  }

  #convert(
    { db, now }: Omit<ConverterContext, "key">,
    table: string,
    rowKey: string,
    stored: Uint8Array,
  ): void {
    this.rowKey = rowKey;
    const convert = this.#plan.migration.rows?.[table];
    const old = this.#tables.read(table, rowKey, stored);
    const row = convert?.(old, { key: decodeKey(rowKey), db, now });
    if (row === undefined)
      throw new TypeError(
        `rows.${table} returned undefined. Return the new row, or \`missing\` to delete it`,
      );
    const target = this.#tx.table<unknown, Key>(table, this.#tables.bind(table));
    // The converter may have changed its copy of a tuple key.
    writeConvertedRow(this.#tx, table, rowKey, () =>
      row === missing ? target.delete(decodeKey(rowKey)) : target.set(decodeKey(rowKey), row),
    );
    this.#tables.expectNoNewNaN();
  }
}
