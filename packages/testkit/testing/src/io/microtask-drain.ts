import { setFlagsFromString } from "node:v8";
import { runInThisContext } from "node:vm";

/** Captured at import, so that fake timers installed later do not replace it. */
const { setImmediate } = globalThis;

/**
 * Runs `callback` in a new turn of the real event loop, so all microtasks run before and after it.
 * This is the simulation's only use of the real event loop.
 */
export function runInMacrotask(callback: () => void): void {
  setImmediate(callback);
}

let drain: (() => void) | null | undefined;

function compile(): (() => void) | null {
  try {
    // The flag must stay on: V8 may discard the bytecode of an idle function and reparse it later.
    setFlagsFromString("--allow-natives-syntax");
    const candidate: unknown = runInThisContext(
      "(function drainMicrotasks() { %PerformMicrotaskCheckpoint(); })",
    );
    return typeof candidate === "function" ? (candidate as () => void) : null;
  } catch {
    return null;
  }
}

function isFunctional(candidate: () => void): boolean {
  let steps = 0;
  const chain = async () => {
    for (let step = 0; step < 8; step += 1) {
      await Promise.resolve();
      steps += 1;
    }
  };
  void chain();
  candidate();
  return steps === 8;
}

/**
 * Returns a function that synchronously runs all pending microtasks, or null if V8 does not support
 * that. The function has no effect inside a microtask, so call both it and this getter only from a
 * macrotask.
 */
export function getMicrotaskDrain(): (() => void) | null {
  if (drain === undefined) {
    const candidate = compile();
    drain = candidate !== null && isFunctional(candidate) ? candidate : null;
  }
  return drain;
}
