import { objectOrEmpty } from "@octopii/common";
import type { Clock } from "@octopii/interfaces";
import { getPrefixRange } from "../data/encoding/keys.ts";
import { getRowExpiry } from "../data/tables/expiries.ts";
import type { RowAccess } from "../data/tables/row-access.ts";
import { isStoreError } from "../definition/errors.ts";
import { Transaction } from "../execution/executor/transaction.ts";
import { maxStepReadBytes, maxStepRows, readStepRows } from "./backfill-rows.ts";

/** Where a pass over several tables continues. */
export interface RowPosition {
  /** The tables that are not finished, starting with the current one. */
  readonly tables: readonly string[];
  /** The row key at which the current table continues. Absent at its start. */
  readonly from?: string | undefined;
}

/** The application's schemas and converters may be slow, so a count of rows is no bound. */
const maxSliceMs = 10;

/**
 * Calls `visit` for the next unexpired rows, as many as suit one transaction and one turn of the
 * event loop. It always passes at least one row.
 * @returns Null after the last row.
 */
export function visitRows(
  access: RowAccess,
  start: RowPosition,
  clock: Clock,
  visit: (table: string, rowKey: string, stored: Uint8Array) => void,
): RowPosition | null {
  const deadline = clock.now() + maxSliceMs;
  const budget = { rows: maxStepRows, bytes: maxStepReadBytes };
  const isFull = (): boolean =>
    (access instanceof Transaction && access.isLarge) ||
    access.rowsLeft < access.maxRows * 0.9 ||
    clock.now() >= deadline;
  let hasAdvanced = false;
  for (const [at, table] of start.tables.entries()) {
    const tables = start.tables.slice(at);
    const [first, end] = getPrefixRange(table);
    let from = at === 0 ? start.from : undefined;
    const { rows, isAtEnd } = readStepRows(access, from ?? first, end, budget);
    for (const [rowKey, stored] of rows) {
      if (hasAdvanced && isFull()) return { tables, from };
      try {
        if (getRowExpiry(access, table, stored) > access.now)
          access.attempt(() => visit(table, rowKey, stored));
      } catch (error) {
        // The row may stay within the limits in a transaction of its own.
        if (hasAdvanced && isTooLarge(error)) return { tables, from };
        throw error;
      }
      hasAdvanced = true;
      from = `${rowKey}\0`;
    }
    if (!isAtEnd) return { tables, from };
  }
  return null;
}

const isTooLarge = (error: unknown): boolean =>
  [error, objectOrEmpty(error).cause].some((one) => isStoreError(one, "OCTOPII_TOO_LARGE"));
