import type { Scheduler } from "@octopii/interfaces";

/**
 * Resolves with true when `work` resolves, or with false after `timeoutMs`. Rejects if `work`
 * rejects in time. It does not cancel `work`.
 */
export function settlesWithin(
  work: Promise<unknown>,
  timeoutMs: number,
  scheduler: Scheduler,
): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = scheduler.setTimer(timeoutMs, () => resolve(false));
    work.finally(() => timer.cancel()).then(() => resolve(true), reject);
  });
}
