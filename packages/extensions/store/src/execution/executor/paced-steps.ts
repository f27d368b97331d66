import type { Clock } from "@octopii/interfaces";
import type { Executor } from "./executor.ts";
import type { Transaction } from "./transaction.ts";

/** A step takes a few milliseconds, so one in this time leaves most of it to other work. */
const msPerStep = 100;
const maxStepsPerRound = 32;

/**
 * Returns a function that runs one round of background work, and resolves with the result of its
 * last step once that has committed. The longer the previous round took, the more steps the next
 * one has. With one step for each commit, the work would starve in a busy process.
 * @param step - Must do nothing if no work is left.
 */
export function paceSteps<T>(
  { executor, clock }: { readonly executor: Executor; readonly clock: Clock },
  step: (tx: Transaction) => T,
  flow?: string,
): () => Promise<T> {
  let length = 1;
  return async () => {
    const startedAt = clock.now();
    const results = await Promise.all(Array.from({ length }, () => executor.submit(step, flow)));
    length = Math.min(Math.floor((clock.now() - startedAt) / msPerStep) || 1, maxStepsPerRound);
    return results.at(-1) as T;
  };
}
