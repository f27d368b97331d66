import type { Clock, Scheduler } from "@octopii/interfaces";

/** The system clock, for tests that run in real time. */
export const realClock: Clock = { now: () => performance.now(), wallTime: () => Date.now() };

export const realScheduler: Scheduler = {
  setTimer: (delayMs, callback) => {
    const handle = setTimeout(callback, delayMs);
    return { cancel: () => clearTimeout(handle) };
  },
  nextTurn: (callback) => {
    setImmediate(callback);
  },
};
