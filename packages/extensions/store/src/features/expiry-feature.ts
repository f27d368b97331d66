import { catalogKey } from "../data/machine/catalog.ts";
import { decodeExpiry, expiriesTable, findRowExpiry } from "../data/tables/expiries.ts";
import { maxRowsPerSweep, sweepRows } from "../data/tables/write-row.ts";
import { isStoreError } from "../definition/errors.ts";
import { paceSteps } from "../execution/executor/paced-steps.ts";
import type { ReadTransaction } from "../execution/executor/transaction.ts";
import { deleteExpiredKeys, findKeyExpiry } from "../execution/requests/idempotency.ts";
import { deleteExpiredRecords, findRecordExpiry } from "../execution/requests/run-batch.ts";
import type { Feature, StoreParts } from "../schema/store-parts.ts";
import { DueWorkLoop } from "./due-work-loop.ts";

/** Lets many expired rows share a log entry. Watches report the deletions up to this much later. */
const minSleepMs = 100;
/** An upper bound of the entry bytes that delete one idempotency key and one batch record. */
const maxDeletionBytes = 4_096;

const findRequestExpiry = (view: ReadTransaction): number =>
  Math.min(findKeyExpiry(view), findRecordExpiry(view));

/** Deletes expired rows, idempotency keys and batch records. Writes only if one has expired. */
export const createExpiryFeature = (parts: StoreParts): Feature => ({
  lead: (signal) => sweepExpired(parts, signal),
});

function sweepExpired(parts: StoreParts, signal: AbortSignal): void {
  const { executor, reads, logger } = parts;
  const limit = Math.min(maxRowsPerSweep, Math.ceil(executor.maxEntryBytes / maxDeletionBytes));
  const sweepRequests = paceSteps(parts, (tx) => {
    const hasMoreKeys = deleteExpiredKeys(tx, limit);
    return deleteExpiredRecords(tx, limit) || hasMoreKeys;
  });
  const sweepTables = paceSteps(parts, sweepRows);
  let isSweeping = false;
  const schedule = (rowExpiry: number): void => {
    loop.runBy(Math.max(rowExpiry, executor.now() + minSleepMs));
    // Polling lets many expired idempotency keys and batch records share a log entry.
    loop.poll();
  };
  const sweep = async (): Promise<void> => {
    if (isSweeping) return;
    isSweeping = true;
    /** The next expiry of a row, or null if no row, key or record is left to expire. */
    let nextAt: number | null = Infinity;
    try {
      let hasRequests = reads.read(findRequestExpiry) < executor.now();
      let hasRows = reads.read(findRowExpiry) <= executor.now();
      while ((hasRequests || hasRows) && !signal.aborted) {
        if (hasRequests) hasRequests = await sweepRequests();
        if (hasRows) hasRows = await sweepTables();
      }
      nextAt = reads.read(findRowExpiry);
      if (nextAt === Infinity && reads.read(findRequestExpiry) === Infinity) nextAt = null;
    } catch (error) {
      const level = isStoreError(error, "OCTOPII_TOO_LARGE") ? "warn" : "debug";
      logger[level]({ error }, "Deleting expired rows failed");
    }
    isSweeping = false;
    if (nextAt !== null) schedule(nextAt);
  };
  const loop = new DueWorkLoop(parts, signal, {
    // Row expiries, idempotency keys and batch records are all in system tables.
    keyPrefix: "$",
    onWrite({ key, value }) {
      // A sweep ends by reading the next expiry, so it covers the writes that it overlaps.
      if (isSweeping || value === undefined) return;
      // A change of a default TTL can make extended rows due.
      if (key === catalogKey) return schedule(0);
      const rowExpiry = key.startsWith(expiriesTable) ? decodeExpiry(key) : Infinity;
      if (rowExpiry < loop.dueAt || loop.dueAt === Infinity) schedule(rowExpiry);
    },
    run: () => void sweep(),
  });
  loop.runBy(0);
}
