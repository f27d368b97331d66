import type { Clock, Scheduler } from "@octopii/interfaces";
import { readPauses } from "./debugger-pauses.js";

/** Node.js stores a delay in 32 bits, and fires a timer with a longer delay immediately. */
const maxDelayMs = 2 ** 31 - 1;

/**
 * The `Scheduler` implementation on Node's event loop. Delays are capped at 24.8 days. A pending
 * timer keeps the process alive, so its owner must cancel it on close.
 */
export const systemScheduler: Scheduler = {
  setTimer: (delayMs, callback) => setTimer(delayMs, callback, false),
  nextTurn: (callback) => {
    setImmediate(callback);
  },
};

/** Like {@link systemScheduler}, but its timers do not keep the process alive. */
export const backgroundScheduler: Scheduler = {
  ...systemScheduler,
  isBackground: true,
  setTimer: (delayMs, callback) => setTimer(delayMs, callback, true),
};

/** The monotonic and wall clocks of the process. */
export const systemClock: Clock = {
  now: () => performance.now() - readPauses().totalMs,
  wallTime: () => Date.now() - Math.floor(readPauses().wallLagMs),
};

/** Starts a timer that is postponed by the debugger pauses that the clock excludes. */
function setTimer(delayMs: number, callback: () => void, isBackground: boolean) {
  const dueAt = systemClock.now() + delayMs;
  let handle: NodeJS.Timeout;
  const start = (remainingMs: number): void => {
    const { totalMs } = readPauses();
    const fire = (): void =>
      readPauses().totalMs === totalMs ? callback() : start(Math.max(0, dueAt - systemClock.now()));
    handle = setTimeout(fire, Math.min(remainingMs, maxDelayMs));
    if (isBackground) handle.unref();
  };
  start(delayMs);
  return { cancel: () => clearTimeout(handle) };
}
