import type { Clock, Scheduler } from "@octopii/interfaces";

/** Node.js stores a delay in 32 bits, and fires a timer with a longer delay immediately. */
const maxDelayMs = 2 ** 31 - 1;

/**
 * The `Scheduler` implementation on Node's event loop. Delays are capped at 24.8 days. A pending
 * timer keeps the process alive, so its owner must cancel it on close.
 */
export const systemScheduler: Scheduler = {
  setTimer: (delayMs, callback) => setTimer(delayMs, callback, false),
  nextTurn,
};

/** Like {@link systemScheduler}, but its timers do not keep the process alive. */
export const backgroundScheduler: Scheduler = {
  isBackground: true,
  setTimer: (delayMs, callback) => setTimer(delayMs, callback, true),
  nextTurn,
};

/** The monotonic and wall clocks of the process. */
export const systemClock: Clock = {
  now: () => performance.now(),
  wallTime: () => Date.now(),
  // Only Node.js has `nodeTiming`.
  idleTime: () => performance.nodeTiming?.idleTime ?? 0,
};

function setTimer(delayMs: number, callback: () => void, isBackground: boolean) {
  // A caller whose deadline has passed gives a negative delay, for which Node.js prints a warning.
  const clampedMs = Math.max(0, Math.min(delayMs, maxDelayMs));
  const handle = setTimeout(callback, clampedMs);
  if (isBackground) handle.unref();
  return { cancel: () => clearTimeout(handle) };
}

function nextTurn(callback: () => void): void {
  setImmediate(callback);
}
