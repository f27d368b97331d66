import type { Transaction } from "../execution/executor/transaction.js";

/** Limits one step of a pass, so that running or applying it takes only a few milliseconds. */
export const maxStepRows = 500;
export const maxStepReadBytes: number = 1024 * 1024;

/** Reads the rows of a range, as far as one step's `budget` allows, and charges them to it. */
export function readStepRows(
  tx: Transaction,
  from: string,
  end: string,
  budget: { rows: number; bytes: number },
): { rows: [rowKey: string, stored: Uint8Array][]; isAtEnd: boolean } {
  const rows: [string, Uint8Array][] = [];
  let isAtEnd = true;
  for (const row of tx.reader.range(from, end, false)) {
    isAtEnd = budget.rows > 0 && budget.bytes > 0;
    if (!isAtEnd) break;
    rows.push(row);
    budget.rows--;
    budget.bytes -= row[1].length;
  }
  return { rows, isAtEnd };
}
