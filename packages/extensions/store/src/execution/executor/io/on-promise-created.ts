// A named import would fail in a runtime without the export, before it can be reported as such.
import v8 from "node:v8";

/**
 * Calls `listener` with every new promise, until the returned function is called. Bun has no
 * promise hooks, so there it never calls `listener`.
 */
export function onPromiseCreated(listener: (promise: Promise<unknown>) => void): () => void {
  if (process.versions.bun !== undefined) return () => undefined;
  return v8.promiseHooks.onInit(listener) as () => void;
}
