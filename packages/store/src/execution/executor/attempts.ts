import type { Transaction } from "./transaction.js";

/** After this many leaders in a row have stopped in the same work, the next one does not run it. */
export const maxInterruptions = 10;

const getAttempts = (tx: Transaction) => tx.table<[code: string, count: number]>("$attempts");

/**
 * Records that this leader is about to run work that every new leader repeats. Commit it first, so
 * that the count survives if the work ends the process.
 * @param code - Identifies the work's code. A change resets the count.
 * @returns The number of earlier attempts that did not end.
 */
export function beginAttempt(tx: Transaction, work: string, code = ""): number {
  const previous = getAttempts(tx).get(work);
  const count = previous?.[0] === code ? previous[1] : 0;
  if (count < maxInterruptions) getAttempts(tx).set(work, [code, count + 1]);
  return count;
}

/**
 * Resets the count. Call it in the transaction that runs the work.
 * @param staysSuspect - Set it if the work failed under the guard, to guard its next run too.
 */
export function endAttempt(tx: Transaction, work: string, staysSuspect = false): void {
  const previous = getAttempts(tx).get(work);
  if (previous !== undefined && staysSuspect) getAttempts(tx).set(work, [previous[0], 1]);
  else getAttempts(tx).delete(work);
}
