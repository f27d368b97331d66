/** Deadline and cancellation of one call. */
export interface CallOptions {
  /**
   * Rejects the call with the signal's reason. The command may still be committed. A reason that
   * has an `outcome` is wrapped in an `AbortError`, as its `cause`.
   */
  readonly signal?: AbortSignal;
  /**
   * The deadline of the call, including elections and retries. Must be finite and at least 0, or
   * the call rejects with a `RangeError`. Default: `requestTimeoutMs` of the node or client.
   */
  readonly timeoutMs?: number;
  /** Set it to false to make a single attempt, in a retry loop of your own. Default: true. */
  readonly retry?: boolean;
  /**
   * For `propose`, `query`, `live` and `openSession`: the name of the state machine that the call
   * is meant for. If the node runs another one, or one without a name, the call fails with
   * `STATE_MACHINE_MISMATCH` and nothing enters the log. Default: any state machine.
   */
  readonly stateMachine?: string;
}

/**
 * The consistency level of a query.
 * - `linearizable`: reflects every write acknowledged anywhere before the query started. Costs one
 *   round trip between the nodes.
 * - `lease`: the same, but with `leaseReads` enabled the leader's lease replaces the round trip, so
 *   it relies on clock drift staying within `maxClockDrift`. A remote client gets `linearizable`.
 * - `stale`: reflects whatever this replica has applied so far.
 */
export type Consistency = "linearizable" | "lease" | "stale";

/** Options of a query. */
export interface QueryOptions extends CallOptions {
  /** Default: `linearizable`. */
  readonly consistency?: Consistency;
}

/**
 * Options of a live query, which has no deadline.
 *
 * The serving node reruns its live queries on the event loop after writes, so a slow one delays the
 * others. It then pauses for three times as long as they ran, up to a second. Without writes, it
 * reruns them every second, or at 40 times their total time if that is longer. A query that keeps
 * failing for `requestTimeoutMs` logs one warning. A client's live queries share long polls, and
 * get at most about 20 responses a second.
 */
export interface LiveOptions extends Pick<CallOptions, "signal" | "stateMachine"> {
  /**
   * The consistency of the first result. `stale` needs no quorum, but after a restart it may yield
   * states older than those seen before the restart. Default: `linearizable`.
   */
  readonly consistency?: Consistency;
}

/**
 * Anything that can propose commands and run queries: a node, a client or a session.
 * @typeParam Options - The options that `propose` accepts.
 */
export interface Replicated<Options extends CallOptions = CallOptions> {
  propose(command: Uint8Array, options?: Options): Promise<Uint8Array>;
  query(request: Uint8Array, options?: QueryOptions): Promise<Uint8Array>;
}
