import { HappyEyeballs } from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";

/** The result of {@link happyEyeballs}. */
export interface Race<Value> {
  /** The value of the first attempt that succeeded; null if all failed or the timeout expired. */
  readonly winner: Value | null;
  /** One item per started attempt: its error, or `undefined` if it has not failed. */
  readonly failures: readonly unknown[];
}

/**
 * Runs {@link HappyEyeballs} until an attempt succeeds, all have failed or the timeout expires.
 * @returns A function that stops the race without calling `onDone`.
 */
export function happyEyeballs<Value>(
  starts: readonly (() => Promise<Value>)[],
  scheduler: Scheduler,
  timeoutMs: number,
  onDone: (race: Race<Value>) => void,
): () => void {
  const failures: unknown[] = [];
  let isStopped = false;
  const deadline = scheduler.setTimer(timeoutMs, () => finish(null));
  const attempts: HappyEyeballs<() => Promise<Value>> = new HappyEyeballs(
    starts,
    scheduler,
    (start, index) => {
      failures.push(undefined);
      start().then(finish, (error: unknown) => {
        if (isStopped) return;
        failures[index] = error;
        if (attempts.fail()) finish(null);
      });
    },
  );
  const stop = (): void => {
    isStopped = true;
    attempts.stop();
    deadline.cancel();
  };
  const finish = (winner: Value | null): void => {
    if (isStopped) return;
    stop();
    onDone({ winner, failures });
  };
  attempts.startNext();
  return stop;
}
