import { onAbort, sleep } from "@octopii/common";
import type { Logger, Scheduler } from "@octopii/interfaces";
import type { Executor } from "../executor/executor.js";
import type { Reads } from "../executor/reads.js";
import type { Transaction } from "../executor/transaction.js";
import type { StoreMachine } from "../machine/store-machine.js";
import { deleteExpiredKeys, findKeyExpiry } from "./idempotency.js";
import { deleteExpiredRecords, findRecordExpiry } from "./run-batch.js";

interface SweepDependencies {
  readonly machine: StoreMachine;
  readonly executor: Executor;
  readonly reads: Reads;
  readonly scheduler: Scheduler;
  readonly logger: Logger;
}

/** Collects many expiries in one log entry. A longer sleep would miss a step of the store time. */
const intervalMs = 10_000;
const maxRowsPerSweep = 512;
/** More than the writes that delete the longest idempotency key and a record. */
const maxDeletionBytes = 4_096;

/**
 * Deletes expired idempotency keys and records of batches on the leader, until `signal` aborts. It
 * writes only if a row has expired, and has no timer while there are no such rows.
 */
export function sweepExpired(dependencies: SweepDependencies, signal: AbortSignal): void {
  const { machine, executor, reads, scheduler, logger } = dependencies;
  const limit = Math.min(maxRowsPerSweep, Math.ceil(executor.maxEntryBytes / maxDeletionBytes));
  const sweep = (tx: Transaction): boolean => {
    const hasMoreKeys = deleteExpiredKeys(tx, limit);
    return deleteExpiredRecords(tx, limit) || hasMoreKeys;
  };
  let isRunning = false;
  const run = async (firstDelayMs: number): Promise<void> => {
    isRunning = true;
    await sleep(scheduler, firstDelayMs, signal);
    while (!signal.aborted) {
      try {
        const expiry = reads.read((view) => Math.min(findKeyExpiry(view), findRecordExpiry(view)));
        if (expiry === Infinity) break;
        let hasMore = expiry < executor.now();
        while (hasMore && !signal.aborted) hasMore = await executor.submit(sweep);
      } catch (error) {
        logger.debug({ error }, "Deleting expired requests failed");
      }
      await sleep(scheduler, intervalMs, signal);
    }
    isRunning = false;
  };
  const wake = (): void => void (isRunning || run(intervalMs));
  onAbort(signal, machine.subscribe({ onApplied: wake, onRestored: wake }));
  void run(0);
}
