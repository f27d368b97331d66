import { onAbort } from "@octopii/common";
import type { Logger, Scheduler, Timer } from "@octopii/interfaces";
import type { StoreEntry } from "../data/machine/entry.js";
import type { StoreMachine } from "../data/machine/store-machine.js";
import {
  decodeExpiry,
  deleteExpiredRows,
  expiriesTable,
  findRowExpiry,
} from "../data/tables/write-row.js";
import { isStoreError } from "../definition/errors.js";
import type { Executor } from "../execution/executor/executor.js";
import type { Reads } from "../execution/executor/reads.js";
import type { ReadTransaction, Transaction } from "../execution/executor/transaction.js";
import { deleteExpiredKeys, findKeyExpiry } from "../execution/requests/idempotency.js";
import { deleteExpiredRecords, findRecordExpiry } from "../execution/requests/run-batch.js";

interface SweepDependencies {
  readonly machine: StoreMachine;
  readonly executor: Executor;
  readonly reads: Reads;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Collects many expired requests in one entry. A longer sleep would miss a step of the time. */
const maxSleepMs = 10_000;
/** Collects many expired rows in one log entry. Watches report them this much later. */
const minSleepMs = 100;
const maxRowsPerSweep = 512;
/** More than the writes that delete the longest idempotency key and a record. */
const maxDeletionBytes = 4_096;

const findRequestExpiry = (view: ReadTransaction): number =>
  Math.min(findKeyExpiry(view), findRecordExpiry(view));

/**
 * Deletes expired rows, idempotency keys and records of batches on the leader, until `signal`
 * aborts. It writes only if something has expired, and has no timer while nothing can.
 */
export function sweepExpired(dependencies: SweepDependencies, signal: AbortSignal): void {
  const { machine, executor, reads, scheduler, logger } = dependencies;
  const limit = Math.min(maxRowsPerSweep, Math.ceil(executor.maxEntryBytes / maxDeletionBytes));
  const sweepRequests = (tx: Transaction): boolean => {
    const hasMoreKeys = deleteExpiredKeys(tx, limit);
    return deleteExpiredRecords(tx, limit) || hasMoreKeys;
  };
  const sweepRows = (tx: Transaction): boolean => {
    deleteExpiredRows(tx, maxRowsPerSweep, () => tx.isLarge);
    return findRowExpiry(tx) <= tx.now;
  };
  let timer: Timer | undefined;
  /** The log time of the next run. It is 0 during a run, which reads what was applied meanwhile. */
  let runsAt = 0;
  const schedule = (at: number): void => {
    const now = executor.now();
    const delayMs = Math.min(Math.max(at - now, minSleepMs), maxSleepMs);
    if (now + delayMs >= runsAt || signal.aborted) return;
    timer?.cancel();
    runsAt = now + delayMs;
    timer = scheduler.setTimer(delayMs, () => void run());
  };
  const run = async (): Promise<void> => {
    runsAt = 0;
    let nextAt: number | null = Infinity;
    try {
      let hasRequests = reads.read(findRequestExpiry) < executor.now();
      let hasRows = reads.read(findRowExpiry) <= executor.now();
      while ((hasRequests || hasRows) && !signal.aborted) {
        if (hasRequests) hasRequests = await executor.submit(sweepRequests);
        if (hasRows) hasRows = await executor.submit(sweepRows);
      }
      nextAt = reads.read(findRowExpiry);
      if (nextAt === Infinity && reads.read(findRequestExpiry) === Infinity) nextAt = null;
    } catch (error) {
      const level = isStoreError(error, "OCTOPII_TOO_LARGE") ? "warn" : "debug";
      logger[level]({ error }, "Deleting expired rows failed");
    }
    runsAt = Infinity;
    if (nextAt !== null) schedule(nextAt);
  };
  const onApplied = ({ transactions }: StoreEntry): void => {
    if (runsAt === Infinity) schedule(Infinity);
    for (const { writes } of transactions)
      for (const { key, value } of writes)
        if (value !== undefined && key.startsWith(expiriesTable) && decodeExpiry(key) < runsAt)
          schedule(decodeExpiry(key));
  };
  const unsubscribe = machine.subscribe({ onApplied, onRestored: () => schedule(0) });
  onAbort(signal, () => {
    unsubscribe();
    timer?.cancel();
  });
  timer = scheduler.setTimer(0, () => void run());
}
