import { onAbort } from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";

/** Resolves after `delayMs`, or when `signal` aborts. */
export function sleep(scheduler: Scheduler, delayMs: number, signal: AbortSignal): Promise<void> {
  if (signal.aborted) return Promise.resolve();
  return new Promise((resolve) => {
    const wake = (): void => {
      timer.cancel();
      stopListening();
      resolve();
    };
    const timer = scheduler.setTimer(delayMs, wake);
    const stopListening = onAbort(signal, wake);
  });
}
