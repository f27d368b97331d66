// The contract between @octopii/store and the packages that serve its iterators to browsers.

/** The key of the {@link LiveQueryHandle} on the iterator that `live.NAME(input)` returns. */
export const liveQueryHandleKey: symbol = Symbol.for("octopii.liveQueryHandle");

/** Describes a live query, so that it can run in a group instead of being iterated. */
export interface LiveQueryHandle {
  /** The same object for all queries of one node, client or opened store. */
  readonly source: LiveQuerySource;
  readonly name: string;
  /** CBOR. */
  readonly input: Uint8Array;
  /** The signal that was passed to `live.NAME()`. */
  readonly signal: AbortSignal | undefined;
}

/** Runs live queries in groups. */
export interface LiveQuerySource {
  /**
   * Yields the outcomes of all queries, which are linearizable, and then those that have changed.
   * After each array, the latest outcomes of all queries belong to one revision. A slow consumer
   * skips revisions.
   * @throws the reason of `signal`, or an error that affects all queries, such as an outage.
   */
  followGroup(
    queries: readonly Pick<LiveQueryHandle, "name" | "input">[],
    budget: LiveBudget,
    signal: AbortSignal,
  ): AsyncIterable<readonly LiveOutcome[]>;
}

/** Limits the inputs, results and read keys that a node holds for all groups of one caller. */
export interface LiveBudget {
  readonly caller: string;
  readonly maxBytes: number;
}

/** The result of the query at `index` in its group, or the error that has ended that query. */
export type LiveOutcome =
  | { readonly index: number; readonly encoded: Uint8Array; readonly decode: () => unknown }
  | { readonly index: number; readonly error: unknown };

/**
 * Marks an iterator that yields each change once, such as a watch. Unlike a live query, it cannot
 * start over without a gap or a duplicate, so `toEventStream` must not end it by default.
 */
export const changeLogKey: symbol = Symbol.for("octopii.changeLog");

/** Marks an iterator whose values are `{ id, event, data }`, the fields of a server-sent event. */
export const eventsKey: symbol = Symbol.for("octopii.events");
