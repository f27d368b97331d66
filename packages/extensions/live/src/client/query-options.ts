import type { LiveState } from "./live-state.js";

/**
 * The parts of TanStack Query 5 that a live query uses, so that this package need not import it.
 */
interface QueryContext {
  readonly queryKey: readonly unknown[];
  readonly signal: AbortSignal;
  readonly client: {
    setQueryData(queryKey: readonly unknown[], data: unknown): unknown;
    getQueryCache(): {
      find(filters: { queryKey: readonly unknown[] }): CachedQuery | undefined;
      subscribe(listener: (event: { type: string; query: unknown }) => void): () => void;
    };
  };
}

interface CachedQuery {
  readonly state: { readonly fetchStatus: string };
  setState(state: object): void;
}

/**
 * Options for `useQuery` of TanStack Query. The cache holds `{ result }`, which may be undefined.
 */
export interface LiveQueryOptions<Result> {
  readonly queryKey: readonly unknown[];
  readonly queryFn: (context: QueryContext) => Promise<{ result: Result }>;
  readonly select: (data: { result: Result }) => Result;
}

type Subscribe = (listener: (state: LiveState) => void) => () => void;

const settings = {
  select: ({ result }: { result: unknown }) => result,
  // The subscription lasts as long as the cache entry. A stale entry subscribes when it is used.
  gcTime: 0,
  staleTime: 0,
  // The client reconnects, and drops equal results, by itself.
  networkMode: "always",
  retry: false,
  refetchOnReconnect: false,
  refetchOnWindowFocus: false,
  structuralSharing: false,
};

/** The function that ends the subscription of each cache entry. */
const running = new WeakMap<CachedQuery, () => void>();

/** Creates options whose fetch starts a subscription, which then updates the cache entry. */
export function createQueryOptions(
  queryKey: readonly unknown[],
  subscribe: Subscribe,
): LiveQueryOptions<unknown> {
  return { ...settings, queryKey, queryFn: (context) => follow(context, subscribe) };
}

function follow(context: QueryContext, subscribe: Subscribe): Promise<{ result: unknown }> {
  // Reading the signal makes TanStack Query cancel the fetch when its last observer leaves.
  const { client, queryKey, signal } = context;
  signal.throwIfAborted();
  const cache = client.getQueryCache();
  const query = cache.find({ queryKey }) as CachedQuery;
  running.get(query)?.();
  return new Promise((resolve, reject) => {
    let pending: LiveState | undefined;
    /** Waits for the end of the fetch, whose result would otherwise overwrite a newer one. */
    function flush(): void {
      if (pending === undefined || query.state.fetchStatus !== "idle") return;
      const { result, error } = pending;
      pending = undefined;
      // TanStack Query refills an entry without data from `initialData`, and clears its error.
      if (error) return query.setState({ status: "error", error, data: { result: undefined } });
      client.setQueryData(queryKey, { result });
      query.setState({ fetchFailureCount: 0, fetchFailureReason: null });
    }
    const unsubscribe = subscribe((state) => {
      const { result, error } = state;
      if (error?.isFinal === false)
        return query.setState({ fetchFailureCount: 1, fetchFailureReason: error });
      if (error) reject(error);
      else resolve({ result });
      pending = state;
      flush();
    });
    const stopListening = cache.subscribe((event) => {
      if (event.query !== query) return;
      if (event.type === "removed") stop();
      else flush();
    });
    function stop(): void {
      unsubscribe();
      stopListening();
    }
    running.set(query, stop);
  });
}
