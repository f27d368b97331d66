/** Captured at import, so that fake timers installed later do not replace it. */
const { setImmediate } = globalThis;

/**
 * Runs `callback` in a new turn of the real event loop, so all microtasks run before and after it.
 * This is the simulation's only use of the real event loop.
 */
export function runInMacrotask(callback: () => void): void {
  setImmediate(callback);
}
