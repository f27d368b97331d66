import { AsyncResource } from "node:async_hooks";
import { isMap } from "node:util/types";

/**
 * Returns the current values of every `AsyncLocalStorage`. Node.js copies them to each new
 * resource: under a symbol each before version 24, and as one map since then.
 */
function readStores(): unknown[] {
  const resource = new AsyncResource("OctopiiProbe");
  return Object.getOwnPropertySymbols(resource)
    .flatMap((symbol) => {
      const value: unknown = Reflect.get(resource, symbol);
      if (symbol.description === "kResourceStore") return [value];
      return isMap(value) ? [...value.values()] : [];
    })
    .filter((store) => store !== undefined);
}

/**
 * Returns a function that reports whether `enterWith()` may have changed the async context since
 * this call. Only Node.js exposes the context, so on other runtimes it always returns true.
 */
export function watchAsyncContext(): () => boolean {
  if (process.versions.bun !== undefined || process.versions.deno !== undefined) return () => true;
  const before = readStores();
  return () => {
    const stores = readStores();
    return stores.length !== before.length || stores.some((store, at) => store !== before[at]);
  };
}
