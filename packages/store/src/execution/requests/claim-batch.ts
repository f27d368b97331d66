import type { Clock } from "@octopii/interfaces";
import { StoreError } from "../../definition/errors.js";
import type { Transaction } from "../executor/transaction.js";
import type { Batch } from "./batch.js";
import { type RunCommand, runBatch } from "./run-batch.js";

/**
 * Records that one process is about to run a suspect batch. Commit it first: if the batch ends that
 * process too, no third one runs it. The claim is the record of another batch, and expires like it.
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

/** Takes the place of the handlers of a batch that another process has claimed. */
export const refuseCommand: RunCommand = (_tx, name) => {
  throw new StoreError(
    "OCTOPII_UNAVAILABLE",
    `Command ${name} changed nothing, and is not run again: two leaders stopped before they committed it. It, or a command sent with it, may end or block the process. Check their logs.`,
  );
};
