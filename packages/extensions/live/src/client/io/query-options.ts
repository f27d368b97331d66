import type { Query } from "../../protocol.ts";
import type { LiveState } from "../live-state.ts";
import type { Subscriptions } from "../subscriptions.ts";
import { type BatchingClient, notifyBeforePaint } from "./notify-before-paint.ts";

/**
 * The parts of TanStack Query 5 that a live query uses, so that this package need not import it.
 */
interface QueryContext {
  readonly queryKey: readonly unknown[];
  readonly signal: AbortSignal;
  readonly client: BatchingClient & {
    setQueryData(queryKey: readonly unknown[], data: unknown): unknown;
    defaultQueryOptions(options: { queryKey: readonly unknown[] }): { queryHash: string };
    getQueryCache(): {
      get(queryHash: string): CachedQuery | undefined;
      remove(query: unknown): void;
      subscribe(listener: (event: CacheEvent) => void): () => void;
    };
  };
}

interface CacheEvent {
  readonly type: string;
  readonly query: unknown;
  readonly action?: {
    readonly type: string;
    readonly manual?: boolean | undefined;
    readonly state?: { readonly dataUpdateCount?: number };
  };
}

interface CachedQuery {
  readonly options: { readonly initialData?: unknown };
  readonly state: {
    readonly status: string;
    readonly fetchStatus: string;
    readonly dataUpdatedAt: number;
  };
  getObserversCount(): number;
  isActive(): boolean;
  fetch(options: unknown): Promise<unknown>;
  setState(state: object): void;
}

/**
 * Options for `useQuery` and `useSuspenseQuery` of TanStack Query. The cache holds `{ result }`,
 * which may be undefined.
 */
export interface LiveQueryOptions<Result> {
  readonly queryKey: readonly unknown[];
  readonly queryFn: (context: QueryContext) => Promise<{ result: Result }>;
  readonly select: (data: { result: Result }) => Result;
}

const settings = {
  select: ({ result }: { result: unknown }) => result,
  // The client reconnects, and drops equal results, by itself.
  networkMode: "always",
  retry: false,
  refetchOnReconnect: false,
  refetchOnWindowFocus: false,
  structuralSharing: false,
};

/**
 * A suspended component is no observer, so it may be waiting for another query or may have left. A
 * query without observers stops retrying after this time, and keeps its result for as long.
 */
const maxSuspendedMs = 30_000;

const isServer = (): boolean => !("window" in globalThis);

/** The function that ends the subscription of each cache entry. */
const running = new WeakMap<CachedQuery, () => void>();

/** Creates options whose fetch starts a subscription, which then updates the cache entry. */
export function createQueryOptions(
  queryKey: readonly unknown[],
  request: Query,
  subscriptions: Subscriptions,
): LiveQueryOptions<unknown> {
  async function queryFn(context: QueryContext): Promise<{ result: unknown }> {
    // Reading the signal makes TanStack Query cancel the fetch when its last observer leaves.
    context.signal.throwIfAborted();
    const { queryHash } = context.client.defaultQueryOptions({ queryKey: context.queryKey });
    const query = context.client.getQueryCache().get(queryHash) as CachedQuery;
    // A server renders once, so nothing would end a subscription or its retries.
    if (isServer() && query.getObserversCount() === 0) return subscriptions.fetchOnce(request);
    return follow(context, query, request, subscriptions);
  }
  function staleTime(query: CachedQuery): number {
    // TanStack Query does not fetch data that a server has just sent, or repeat a cancelled fetch.
    queueMicrotask(() => {
      const { status, fetchStatus } = query.state;
      if (status !== "error" && fetchStatus === "idle" && query.isActive() && !running.has(query))
        query.fetch({ ...query.options, queryFn }).catch(() => undefined); // The entry has the error.
    });
    return running.has(query) && query.state.status !== "error" ? Infinity : 0;
  }
  const lifetime = { staleTime, gcTime: isServer() ? Infinity : maxSuspendedMs };
  return { ...settings, ...lifetime, queryKey, queryFn };
}

function follow(
  { client, queryKey }: QueryContext,
  query: CachedQuery,
  request: Query,
  subscriptions: Subscriptions,
): Promise<{ result: unknown }> {
  const cache = client.getQueryCache();
  running.get(query)?.();
  return new Promise((resolve, reject) => {
    let latest: LiveState | undefined;
    let writtenAt = 0;
    let timer: ReturnType<typeof setTimeout> | undefined;
    function write({ result, error }: LiveState): void {
      if (error) {
        // TanStack Query refills an entry without data from `initialData`, and clears its error.
        const data = query.options.initialData === undefined ? undefined : { result };
        // Until a retry succeeds, a component suspends again instead of throwing.
        if (!error.isFinal && !data) return query.setState({ status: "pending", data });
        return query.setState({ status: "error", error, data });
      }
      client.setQueryData(queryKey, { result });
      query.setState({ fetchFailureCount: 0, fetchFailureReason: null });
    }
    function onState(state: LiveState): void {
      const { result, error } = state;
      if (error && !error.isOutdated) {
        timer ??= setTimeout(() => {
          if (query.getObserversCount() > 0 || query.state.fetchStatus === "idle") return;
          running.delete(query);
          stop();
          reject(error);
        }, maxSuspendedMs);
        return query.setState({ fetchFailureCount: 1, fetchFailureReason: error });
      }
      if (!error) resolve({ result });
      else if (error.isFinal) reject(error);
      latest = state;
      notifyBeforePaint(client, query, () => write(state));
    }
    const unsubscribe = subscriptions.add(request, onState, query.state.status === "success");
    const stopListening = cache.subscribe(({ type, query: changed, action }) => {
      if (changed !== query) return;
      if (type === "removed") return stop();
      // A later component must not show this result beside newer ones. React's strict mode
      // subscribes again before the microtask.
      if (type === "observerRemoved")
        queueMicrotask(() => query.getObserversCount() === 0 && cache.remove(query));
      if (!action) return;
      // A reset follows a logout, and the stream may still have the former user's credentials.
      if (action.state?.dataUpdateCount === 0) {
        running.delete(query);
        return stop();
      }
      // The end of the fetch and a server's hydration both write a result that may be older.
      const hasFetched = action.type === "success" && !action.manual;
      const isHydrated = action.type === "setState" && query.state.dataUpdatedAt > writtenAt;
      writtenAt = query.state.dataUpdatedAt;
      if (latest && (hasFetched || isHydrated)) write(latest);
    });
    function stop(): void {
      clearTimeout(timer);
      unsubscribe();
      stopListening();
    }
    running.set(query, stop);
  });
}
