import { isObject, isThenable } from "@octopii/common";
import { forbidPromises, withPromiseHook } from "./forbid-promises.ts";
import { type Protection, protectBuiltIns, restoreBuiltIns } from "./protect-built-ins.ts";

/** Runs synchronous code, and throws if it calls `process.exit()` or exceeds `timeoutMs`. */
export type RunContained = (run: () => unknown, timeoutMs: number) => unknown;

/**
 * Runs a handler of a typed machine or a store, and fails it if it creates or returns a promise, or
 * changes a built-in object.
 * @param subject - Names the handler in errors.
 * @param protection - Which built-in objects to check, or null for none.
 * @param createError - Creates the error for a promise.
 */
export function guardHandler(
  subject: string,
  protection: Protection | null,
  run: () => unknown,
  createError: (message: string, options?: ErrorOptions) => Error,
): unknown {
  const result = forbidPromises(
    protection === null ? run : () => protectBuiltIns(subject, protection, run),
    (problem, cause) => createError(`${subject} ${problem}`, { cause }),
  );
  // A migration that reads a missing property of a view is refused, so test for it first.
  if (!isObject(result) || !("then" in result) || !isThenable(result)) return result;
  // The handler continues after its state has been closed, so its promise may reject. Ignore that,
  // because an unhandled rejection would end the process.
  Promise.resolve(result).catch(() => undefined);
  throw createError(
    `${subject} must be synchronous, but it returns a promise. Do asynchronous work before or after the call.`,
  );
}

/**
 * Runs `work`, which calls {@link guardHandler}, under one watchdog. The watchdog terminates `work`
 * at any statement and skips its `finally` blocks, so this cleans up in place of the guard. Node.js
 * aborts if it terminates code that has entered another async context, so `work` must not do that.
 */
export function runWatched(
  runContained: RunContained,
  work: () => unknown,
  limitMs: number,
): unknown {
  try {
    return withPromiseHook(() => runContained(work, limitMs));
  } catch (error) {
    restoreBuiltIns();
    throw error;
  }
}

/** Whether the watchdog has caused an error, or one of its causes. */
export const isWatchdogTimeout = (error: unknown): boolean =>
  isObject(error) &&
  (error.code === "ERR_SCRIPT_EXECUTION_TIMEOUT" || isWatchdogTimeout(error.cause));
