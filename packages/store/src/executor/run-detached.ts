import { AsyncResource } from "node:async_hooks";

/** The async context in which this module was loaded. No application code runs in it directly. */
const rootScope = new AsyncResource("OctopiiStore");

/** Each run needs its own resource, because `enterWith()` modifies the current one. */
const createScope = (): AsyncResource => new AsyncResource("OctopiiStoreHandler");

/**
 * Runs application code outside every caller's async context. Calls are batched, so the current
 * `AsyncLocalStorage` values belong to whichever caller happened to start the batch.
 */
export const runDetached = <Result>(run: () => Result): Result =>
  rootScope.runInAsyncScope(createScope).runInAsyncScope(run);
