import { AsyncResource } from "node:async_hooks";
import { shareAcrossCopies } from "./share-across-copies.ts";

/**
 * The async context in which the first copy of this module was loaded. A later copy may be loaded
 * during a request. No application code runs in this context directly.
 */
const rootScope = /* @__PURE__ */ shareAcrossCopies(
  "rootScope.v1",
  () => new AsyncResource("Octopii"),
);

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
