import { scheduler } from "node:timers/promises";
import { promisify } from "node:util";
import type { Clock, Scheduler, Timer } from "@octopii/interfaces";
import { checkNodeVersion } from "./check-node-version.ts";

// Every package that uses the real disk or network also loads this module, before it does any I/O.
checkNodeVersion();

/** Node.js stores a delay in 32 bits, and fires a timer with a longer delay immediately. */
const maxDelayMs = 2 ** 31 - 1;

const nextTurn = /* @__PURE__ */ createNextTurn();

/**
 * The `Scheduler` implementation on Node's event loop. A pending timer keeps the process alive, so
 * its owner must cancel it on close. A test's fake timers control `setTimer`, but not `nextTurn`.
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

function setTimer(delayMs: number, callback: () => void, isBackground: boolean): Timer {
  if (delayMs > maxDelayMs) return setLongTimer(delayMs, callback, isBackground);
  // A caller whose deadline has passed gives a negative delay, for which Node.js prints a warning.
  const handle = setTimeout(callback, Math.max(0, delayMs));
  if (isBackground) handle.unref();
  return { cancel: () => clearTimeout(handle) };
}

function setLongTimer(delayMs: number, callback: () => void, isBackground: boolean): Timer {
  const setRest = (): void => {
    timer = setTimer(delayMs - maxDelayMs, callback, isBackground);
  };
  let timer = setTimer(maxDelayMs, setRest, isBackground);
  return { cancel: () => timer.cancel() };
}

/**
 * I/O such as a group commit waits for the next turn, and would hang if a test's fake timers held
 * that turn back. This function therefore captures `setImmediate` at import. If that is a fake
 * already, or is missing as in Jest's jsdom environment, it uses `scheduler.yield()`. That costs a
 * promise, but no fake replaces it.
 */
function createNextTurn(): Scheduler["nextTurn"] {
  const immediate = globalThis.setImmediate;
  // Node.js defines this property with a getter. The fakes omit it, or assign a value.
  const isReal =
    typeof immediate === "function" &&
    Object.getOwnPropertyDescriptor(immediate, promisify.custom)?.get !== undefined;
  if (isReal) return (callback) => void immediate(callback);
  return (callback) => void scheduler.yield().then(callback);
}
