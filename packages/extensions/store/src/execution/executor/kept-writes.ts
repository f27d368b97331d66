import { isStoreError } from "../../definition/errors.js";
import type { Transaction } from "./transaction.js";

/**
 * Makes a write that survives the failure of its command, such as a take from a rate limit.
 *
 * The space is checked now, not after the rollback. Otherwise a full store would answer each wrong
 * password with `NO_SPACE` without counting it, and still accept a right one that frees space.
 */
export function addKeptWrite(tx: Transaction, write: () => void): void {
  if (tx.keptWrites === undefined) write();
  else tx.attemptIfSpace(write);
  tx.keptWrites?.push(write);
}

/** Repeats the kept writes of a command that was rolled back, and that the store will not retry. */
export function repeatKeptWrites(tx: Transaction): void {
  for (const write of tx.keptWrites ?? []) write();
}

/**
 * Like {@link repeatKeptWrites}, after the failure has been recorded. That record must commit even
 * if the kept writes alone fill a log entry, so this repeats only as many as fit.
 */
export function repeatKeptWritesThatFit(tx: Transaction): void {
  try {
    for (const write of tx.keptWrites ?? []) tx.attempt(write);
  } catch (error) {
    if (!isStoreError(error, "OCTOPII_TOO_LARGE")) throw error;
  }
}
