import type { Clock, Scheduler } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";

/** The most that the clock advances between two readings. */
const maxStepMs = 25;
let readAt = performance.now();
let elapsedMs = readAt;
const pending = new Set<object>();
let ticker: NodeJS.Timeout | undefined;

function now(): number {
  const previous = readAt;
  readAt = performance.now();
  elapsedMs += Math.min(readAt - previous, maxStepMs);
  return elapsedMs;
}

const setTimer: Scheduler["setTimer"] = (delayMs, callback) => {
  const deadline = now() + delayMs;
  const cancel = (): void => {
    timer.cancel();
    if (pending.delete(handle) && pending.size === 0) clearInterval(ticker);
  };
  const check = (): void => {
    const remainingMs = deadline - now();
    if (remainingMs >= 1) {
      timer = systemScheduler.setTimer(remainingMs, check);
      return;
    }
    cancel();
    callback();
  };
  let timer = systemScheduler.setTimer(delayMs, check);
  const handle = { cancel };
  if (pending.add(handle).size === 1) ticker = setInterval(now, maxStepMs / 2).unref();
  return handle;
};

/**
 * Real time that stands still while this process is stalled, so that a busy machine cannot trigger
 * a short timeout. The clock keeps pace only while one of its timers is pending.
 */
export const steadyTime: { readonly clock: Clock; readonly scheduler: Scheduler } = {
  clock: { now, wallTime: () => Date.now() },
  scheduler: { ...systemScheduler, setTimer },
};

/** Returns the result of `promise`, or rejects after `timeoutMs` of {@link steadyTime}. */
export function withSteadyTimeout<T>(promise: Promise<T>, timeoutMs: number): Promise<T> {
  return new Promise((resolve, reject) => {
    const timer = setTimer(timeoutMs, () => reject(new Error(`Timed out after ${timeoutMs} ms.`)));
    void promise.then(resolve, reject).finally(() => timer.cancel());
  });
}

/**
 * Runs `work`, and repeats it up to twice if it fails after this process stalled for `minStallMs`.
 * Use it only for the QUIC engine's idle timeout, which runs on the OS clock.
 */
export async function repeatIfStalled(
  minStallMs: number,
  work: () => Promise<void>,
): Promise<void> {
  for (let attempt = 1; ; attempt++) {
    let hasStalled = false;
    let checkedAt = performance.now();
    const check = (): void => {
      hasStalled ||= performance.now() - checkedAt >= minStallMs;
      checkedAt = performance.now();
    };
    const interval = setInterval(check, 10);
    try {
      return await work();
    } catch (error) {
      check();
      if (!hasStalled || attempt === 3) throw error;
    } finally {
      clearInterval(interval);
    }
  }
}
