import type { Scheduler } from "@octopii/interfaces";

/** After this many turns the loop yields to the event loop, so that timers can run. */
const turnsPerMacrotask = 256;

const settled: Promise<void> = Promise.resolve();

/**
 * Creates a scheduler for an in-memory group. As in the event loop, a turn starts once the promises
 * of the previous turn have settled, but there is no polling for I/O in between. Timers use
 * `setTimeout`.
 */
export function createTurnLoop(): Scheduler {
  // Two reused arrays keep the loop's own allocations out of the measurement.
  let queue: (() => void)[] = [];
  let spare: (() => void)[] = [];
  let count = 0;
  let isRunning = false;
  const run = async (): Promise<void> => {
    for (let turn = 0; count > 0 && turn < turnsPerMacrotask; turn++) {
      const due = queue;
      const dueCount = count;
      queue = spare;
      spare = due;
      count = 0;
      for (let at = 0; at < dueCount; at++) due[at]?.();
      await settled;
    }
    isRunning = false;
    if (count > 0) start();
  };
  const start = (): void => {
    if (isRunning) return;
    isRunning = true;
    setImmediate(() => void run());
  };
  return {
    setTimer: (delayMs, callback) => {
      const handle = setTimeout(callback, delayMs);
      return { cancel: () => clearTimeout(handle) };
    },
    nextTurn: (callback) => {
      queue[count++] = callback;
      start();
    },
  };
}
