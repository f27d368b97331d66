/** A span that the store starts. */
export interface SpanRequest {
  readonly name: string;
  /** A caller's wait for its result, a command's handler on the leader, or an attempt of a job. */
  readonly kind: "call" | "command" | "job";
  /** The context that an earlier span passed to `run`. A call continues the active span instead. */
  readonly parent?: string | undefined;
  readonly attributes?: Readonly<Record<string, string | number>>;
  /** Ends the span early, with the signal's reason as its error. */
  readonly signal?: AbortSignal;
}

/** Records spans. `@octopii/store/opentelemetry` implements it. */
export interface Tracing {
  /**
   * Calls `run` once and synchronously in a new span, and returns its result. The span ends when
   * `run` returns or its promise settles. `run` receives the span's context as up to 256 printable
   * ASCII characters, or undefined if there is no span.
   */
  trace<Result>(span: SpanRequest, run: (context: string | undefined) => Result): Result;
}
