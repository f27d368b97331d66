import { AsyncLocalStorage, AsyncResource } from "node:async_hooks";
import { isMap } from "node:util/types";

/**
 * Returns the current values of every `AsyncLocalStorage`. Node.js copies them to each new
 * resource, as one map under a symbol.
 */
function readStores(): unknown[] {
  const resource = new AsyncResource("OctopiiProbe");
  return Object.getOwnPropertySymbols(resource)
    .flatMap((symbol) => {
      const value: unknown = Reflect.get(resource, symbol);
      return isMap(value) ? [...value.values()] : [];
    })
    .filter((store) => store !== undefined);
}

let canReadStores: boolean | undefined;

/**
 * No documented API lists the stores. If a runtime kept them elsewhere, `readStores` would miss a
 * change, and one caller's value would reach another's command. So try it on a known value first.
 */
function probeStores(): boolean {
  const storage = new AsyncLocalStorage<object>();
  const marker = {};
  const isFound = storage.run(marker, readStores).includes(marker);
  storage.disable();
  return isFound;
}

/**
 * Returns a function that reports whether `enterWith()` may have changed the async context since
 * this call. If the runtime does not expose the context, it always returns true.
 */
export function watchAsyncContext(): () => boolean {
  canReadStores ??= probeStores();
  if (!canReadStores) return () => true;
  const before = readStores();
  return () => {
    const stores = readStores();
    return stores.length !== before.length || stores.some((store, at) => store !== before[at]);
  };
}
