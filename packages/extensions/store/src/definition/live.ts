/** One result of a live query. */
export interface LiveResult<Result = unknown> {
  readonly result: Result;
  /** The revision that the query read. It is never lower than that of an earlier result. */
  readonly revision: number;
}

/** Options of a live query. */
export interface LiveOptions {
  /** Ends the iteration by throwing the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}
