// In a runtime without `promiseHooks`, a named import would fail while the module loads, before
// `checkRuntime` can report that the runtime is unsupported.
import v8 from "node:v8";

/**
 * Calls `listener` with every new promise, until the returned function is called. Bun has no
 * promise hooks, so there it never calls `listener`.
 */
export function onPromiseCreated(listener: (promise: Promise<unknown>) => void): () => void {
  if (process.versions.bun !== undefined) return () => undefined;
  return v8.promiseHooks.onInit(listener) as () => void;
}
