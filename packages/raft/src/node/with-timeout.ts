import type { Scheduler } from "@octopii/interfaces";
import { orAborted } from "./or-aborted.js";

/**
 * Waits for `work`, or calls `late` and resolves at the timeout. Never cancels `work`. Rejects only
 * if `work` does or the signal is aborted.
 */
export async function withTimeout(
  work: Promise<void>,
  { timeoutMs, signal }: { readonly timeoutMs: number; readonly signal: AbortSignal | undefined },
  scheduler: Scheduler,
  late: () => void,
): Promise<void> {
  let cancel = (): void => undefined;
  const deadline = new Promise<void>((resolve) => {
    const timer = scheduler.setTimer(timeoutMs, () => {
      late();
      resolve();
    });
    cancel = () => timer.cancel();
  });
  try {
    const first = Promise.race([work, deadline]);
    await (signal === undefined ? first : orAborted(first, signal));
  } finally {
    cancel();
  }
}
