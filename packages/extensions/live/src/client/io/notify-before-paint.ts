/** The part of a `QueryClient` that runs a function in a batch of notifications. */
export interface BatchingClient {
  setQueriesData(
    filters: { predicate(query: unknown): boolean },
    updater: () => undefined,
  ): unknown;
}

/**
 * Runs `write`, which changes the cache entry `query`, and notifies its components in a microtask.
 *
 * TanStack Query notifies them in a `setTimeout`. A component that renders before that, say for a
 * keystroke, would be painted with a newer revision than its siblings. `notifyManager` could change
 * that, but importing it may load another copy than the application's. So this replaces
 * `setTimeout` for the one call that ends the batch, during which no listener runs.
 */
export function notifyBeforePaint(client: BatchingClient, query: unknown, write: () => void): void {
  const original = globalThis.setTimeout;
  try {
    client.setQueriesData({ predicate: (one) => one === query }, () => {
      write();
      Reflect.set(globalThis, "setTimeout", (notify: () => void) => queueMicrotask(notify));
    });
  } finally {
    Reflect.set(globalThis, "setTimeout", original);
  }
}
