import type { Transaction } from "./transaction.ts";

/**
 * The limit on leaders in a row that crash or step down while running the same work, such as a
 * migration step. The next leader does not run it, because the work itself may cause the crashes.
 */
export const maxInterruptions = 10;

const getAttempts = (tx: Transaction) => tx.table<[code: string, count: number]>("$attempts");

/**
 * Counts an attempt at work that each new leader would retry, to detect a crash loop. Commit `tx`
 * before running the work, so that the count survives if the work ends the process.
 *
 * A call's first attempt is not counted, because a record for every call would double the entries.
 * @param code - Identifies the version of the work's code. Deploying another resets the count.
 * @returns The number of earlier attempts in a row that never reached {@link endAttempt}.
 */
export function beginAttempt(tx: Transaction, work: string, code = ""): number {
  const [storedCode, storedCount = 0] = getAttempts(tx).get(work) ?? [];
  const count = storedCode === code ? storedCount : 0;
  if (count < maxInterruptions) getAttempts(tx).set(work, [code, count + 1]);
  return count;
}

/**
 * Records that the work did not crash the leader. Call it in the transaction that runs the work.
 * @param staysSuspect - Resets the count to 1 instead of 0, so that the next attempt runs under
 *   `Watchdog.guard` again. Set it if the work failed under the guard, which may have averted a
 *   crash.
 */
export function endAttempt(tx: Transaction, work: string, staysSuspect = false): void {
  const [code] = getAttempts(tx).get(work) ?? [];
  if (code !== undefined && staysSuspect) getAttempts(tx).set(work, [code, 1]);
  else getAttempts(tx).delete(work);
}
