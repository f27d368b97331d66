import { AsyncResource } from "node:async_hooks";

/** The async context in which this module was loaded. No application code runs in it directly. */
const rootScope = /* @__PURE__ */ new AsyncResource("Octopii");

/** Each run needs its own resource, because `enterWith()` modifies the current one. */
const createScope = (): AsyncResource => new AsyncResource("OctopiiHandler");

/**
 * Runs application code outside every caller's async context. Calls are batched, so the current
 * `AsyncLocalStorage` values belong to whichever caller happened to start the batch.
 */
export const runDetached = <Args extends unknown[], Result>(
  run: (...args: Args) => Result,
  ...args: Args
): Result => rootScope.runInAsyncScope(createScope).runInAsyncScope(run, undefined, ...args);
