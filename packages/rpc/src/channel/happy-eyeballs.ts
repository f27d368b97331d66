import type { Scheduler, Timer } from "@octopii/interfaces";

/** How long to wait for one attempt before also starting the next (RFC 8305 §8). */
const connectionAttemptDelayMs = 250;

/** The result of {@link happyEyeballs}. */
export interface Race<Value> {
  /** The value of the first attempt that succeeded; null if all failed or the timeout expired. */
  readonly winner: Value | null;
  /** One item per started attempt: its error, or `undefined` if it has not failed. */
  readonly failures: readonly unknown[];
}

/**
 * Starts the attempts one after another until one succeeds (RFC 8305 §5). The next one starts after
 * a delay, or as soon as the previous one fails. Pending attempts are not cancelled; the caller
 * owns their results.
 * @returns A function that stops the race without calling `onDone`.
 */
export function happyEyeballs<Value>(
  starts: readonly (() => Promise<Value>)[],
  scheduler: Scheduler,
  timeoutMs: number,
  onDone: (race: Race<Value>) => void,
): () => void {
  const failures: unknown[] = [];
  let failed = 0;
  let isStopped = false;
  let delay: Timer | null = null;
  const deadline = scheduler.setTimer(timeoutMs, () => finish(null));
  const stop = (): void => {
    isStopped = true;
    delay?.cancel();
    deadline.cancel();
  };
  const finish = (winner: Value | null): void => {
    if (isStopped) return;
    stop();
    onDone({ winner, failures });
  };
  const startNext = (): void => {
    delay?.cancel();
    const position = failures.length;
    const start = starts[position];
    if (start === undefined) return;
    failures.push(undefined);
    start().then(finish, (error: unknown) => {
      if (isStopped) return;
      failures[position] = error;
      if (++failed === starts.length) finish(null);
      else if (position === failures.length - 1) startNext();
    });
    delay = scheduler.setTimer(connectionAttemptDelayMs, startNext);
  };
  startNext();
  return stop;
}
