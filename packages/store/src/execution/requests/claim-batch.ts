import type { Clock } from "@octopii/interfaces";
import { StoreError } from "../../definition/errors.js";
import type { Transaction } from "../executor/transaction.js";
import type { Batch } from "./batch.js";
import { type RunCommand, runBatch } from "./run-batch.js";

/**
 * Records that this process is about to retry a batch that may have crashed the previous leader.
 * Commit `tx` before running the batch. If the batch crashes this process too, the next leader
 * finds the claim and refuses the batch, so one bad command cannot take down every node.
 *
 * The claim is stored as the result of a dummy batch, to reuse the deduplication and expiry of
 * those.
 * @param processId - A random number that identifies this process.
 * @returns false if another process has claimed the batch, or if it is too old to run.
 */
export function claimBatch(
  tx: Transaction,
  batch: Batch,
  processId: number,
  clock: Clock,
): boolean {
  const claim: Batch = { id: `${batch.id}/claim`, time: batch.time, calls: [["", null]] };
  const { results } = runBatch(tx, claim, () => processId, clock);
  return results?.[0] === processId;
}

/** Runs in place of each command of a batch that another process claimed but never committed. */
export const refuseCommand: RunCommand = (_tx, name) => {
  throw new StoreError(
    "OCTOPII_UNAVAILABLE",
    `Command ${name} changed nothing, and is not run again: two leaders stopped before they committed it. It, or a command sent with it, may end or block the process. Check their logs.`,
  );
};
