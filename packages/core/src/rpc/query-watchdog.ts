import type { Watchdog } from "../replication/executor/watchdog.js";

export type Settled<Result> = { readonly result: Result } | { readonly error: unknown };

export function capture<Result>(run: () => Result): Settled<Result> {
  try {
    return { result: run() };
  } catch (error) {
    return { error };
  }
}

/** @throws {CoreError} `HANDLER_FAILED` if the watchdog stops the query. */
export function runUnderWatchdog<Result>(watchdog: Watchdog, query: () => Result): Result {
  let outcome!: Settled<Result>;
  const failure = watchdog(() => {
    outcome = capture(query);
  });
  if (failure !== null) throw failure;
  return unwrap(outcome);
}

export function unwrap<Result>(outcome: Settled<Result>): Result {
  if ("error" in outcome) throw outcome.error;
  return outcome.result;
}
