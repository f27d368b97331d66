import * as timers from "node:timers";
import type { Scheduler } from "@octopii/interfaces";

/** Captured at import, because fake timers replace these functions in the module too. */
const { setTimeout, clearTimeout, setImmediate } = timers;

/** The scheduler of the real event loop, which a test's fake timers do not affect. */
export const realScheduler: Scheduler = {
  setTimer(delayMs, callback) {
    // A `Scheduler` accepts a negative delay, for which Node.js would print a warning.
    const handle = setTimeout(callback, Math.max(0, delayMs));
    return { cancel: () => clearTimeout(handle) };
  },
  nextTurn: (callback) => void setImmediate(callback),
};
