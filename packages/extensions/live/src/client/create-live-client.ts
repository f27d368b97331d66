import type {
  AnyTRPCProcedure,
  AnyTRPCRouter,
  AnyTRPCSubscriptionProcedure,
  inferProcedureInput,
  inferSubscriptionOutput,
} from "@trpc/server";
import { encodeInput, type Query } from "../protocol.ts";
import { createQueryOptions, type LiveQueryOptions } from "./io/query-options.ts";
import type { Endpoint } from "./io/read-events.ts";
import { resolveUrl } from "./io/resolve-url.ts";
import type { LiveState } from "./live-state.ts";
import { Subscriptions } from "./subscriptions.ts";

/**
 * Options of {@link createLiveClient}.
 *
 * A `Buffer` arrives as a `Uint8Array`, and Temporal values need a global `Temporal` in the
 * browser. The router's `transformer` and `errorFormatter` are not used.
 */
export interface LiveClientOptions {
  /** The address of the route of `createLiveHandler`, such as `/api/live`. */
  readonly url: string;
  /**
   * Sent with each request, besides the cookies. An object is read once. A function is called
   * before each request, so it can return the current token. Tabs share a stream only if they have
   * equal, fixed headers.
   */
  readonly headers?: Endpoint["headers"];
}

/** A subscription of the server's router. */
export interface LiveProcedure<Input, Result> {
  /**
   * Returns options for `useQuery` of TanStack Query. During an outage, `data` stays and
   * `failureReason` is set. When the subscription ends, `data` is cleared and `error` is set.
   *
   * `useSuspenseQuery` throws a final error, or a temporary one after 30 seconds without a first
   * result. The first frames of a component that mounts in a React transition may be of another
   * revision than the client's other queries. Those wait for a query that is retried, until it
   * alone has timed out or failed four times.
   */
  queryOptions(input: Input): LiveQueryOptions<Result>;
  /**
   * Calls `listener` with each new result or error. The listeners of one revision run in one task.
   * @returns A function that ends the subscription.
   * @throws {RangeError} if the encoded input exceeds 16,384 characters.
   */
  subscribe(input: Input, listener: (state: LiveState<Result>) => void): () => void;
}

type Procedures<Routes> = {
  readonly [Name in keyof Routes]: Routes[Name] extends AnyTRPCSubscriptionProcedure
    ? inferSubscriptionOutput<Routes[Name]> extends { result: infer Result; revision: number }
      ? LiveProcedure<inferProcedureInput<Routes[Name]>, Result>
      : never
    : Routes[Name] extends AnyTRPCProcedure
      ? never
      : Procedures<Routes[Name]>;
};

/** The live queries of a tRPC router, by their paths. */
export type LiveClient<Router extends AnyTRPCRouter> = Procedures<Router["_def"]["record"]>;

/** Holds the number of clients with headers. */
// oxlint-disable-next-line no-restricted-globals -- A page may load this module twice.
const counters = globalThis as Record<symbol, number | undefined>;
const clientCountKey = Symbol.for("@octopii/live clients with headers");

/** Creates a browser's client. It holds no resources while it has no subscriptions. */
export function createLiveClient<Router extends AnyTRPCRouter>(
  options: LiveClientOptions,
): LiveClient<Router> {
  if (typeof options?.url !== "string")
    throw new TypeError('createLiveClient() needs options.url, such as "/api/live".');
  const { url, headers: given } = options;
  // Tabs compare fixed headers as JSON, in which all `Headers` objects are equal. The copy also
  // keeps a later change from reaching a stream that other tabs share.
  const headers = typeof given === "function" ? given : Object.fromEntries(new Headers(given));
  const subscriptions = new Subscriptions({ url: resolveUrl(url), headers });
  // Separates the cache entries of different credentials, without putting those in the keys.
  if (given) counters[clientCountKey] = (counters[clientCountKey] ?? 0) + 1;
  const scope = given ? counters[clientCountKey] : 0;

  function call(names: string[], input: unknown, listener: (state: LiveState) => void): unknown {
    const query: Query = [names.slice(0, -1).join("."), encodeInput(input)];
    if (names.at(-1) === "subscribe") return subscriptions.add(query, listener);
    if (names.at(-1) !== "queryOptions")
      throw new TypeError(`${names.join(".")} is not a function. Use queryOptions or subscribe.`);
    return createQueryOptions(["live", url, scope, ...query], query, subscriptions);
  }
  const createProxy = (names: string[]): unknown =>
    new Proxy(() => undefined, {
      // Without `then`, a promise can resolve to the client.
      get: (_, name) =>
        typeof name === "string" && name !== "then" ? createProxy([...names, name]) : undefined,
      apply: (_, __, [input, listener]) => call(names, input, listener),
    });
  return createProxy([]) as LiveClient<Router>;
}
