import { aFunction, aNumber, aSignal, checkArgument, checkOptions, oneOf } from "@octopii/common";
import { CoreError, isCoreError } from "@octopii/core";

/** Options of {@link retry}. */
export interface RetryOptions {
  /** The total time for all attempts. */
  readonly timeoutMs: number;
  /**
   * The timeout of the first attempt. It doubles with each retry. An unresponsive member costs this
   * much time, so keep it short, except with the effect `once`: there, an attempt that times out
   * has an unknown outcome and ends the retries.
   */
  readonly attemptTimeoutMs: number;
  /**
   * When the call may be retried. Default: `once`, which is always safe.
   *
   * - `none`: the call only reads, so it can always be retried.
   * - `idempotent`: it is also retried after an unknown outcome. A retry may overwrite another
   *   client's write made in between.
   * - `once`: it is retried only while it has definitely not been applied.
   */
  readonly effect?: "none" | "idempotent" | "once";
  readonly signal?: AbortSignal;
  /** Called for each attempt with an unknown outcome, unless `effect` is `none`. */
  readonly onUnknown?: (error: CoreError) => void;
}

const retryableCodes = [
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_TIMEOUT",
  "OCTOPII_BUSY",
  // The member is shutting down or has failed, so another member can serve the call.
  "OCTOPII_CLOSED",
] as const;

const retryDelayMs = 20;
/**
 * The minimum time left for another attempt. A shorter one would only turn a definite failure into
 * an unknown outcome.
 */
const minAttemptMs = 50;

/**
 * Retries a call after transient failures until it succeeds or times out.
 * @throws The last error. If the call has an effect and any attempt had an unknown outcome, the
 *   {@link CoreError} has the outcome `unknown`, regardless of later attempts.
 * @throws The signal's reason if it is aborted.
 */
export async function retry<Value>(
  call: (timeoutMs: number) => Promise<Value>,
  options: RetryOptions,
): Promise<Value> {
  checkArgument("retry()", "call", call, aFunction);
  checkOptions("retry()", options, {
    timeoutMs: aNumber,
    attemptTimeoutMs: aNumber,
    effect: oneOf("none", "idempotent", "once"),
    signal: aSignal,
    onUnknown: aFunction,
  });
  for (const name of ["timeoutMs", "attemptTimeoutMs"] as const)
    checkArgument("retry()", `options.${name}`, options?.[name], aNumber);
  const { effect = "once", signal, onUnknown } = options;
  const deadline = performance.now() + options.timeoutMs;
  let attemptTimeoutMs = options.attemptTimeoutMs;
  let ambiguousError: CoreError | null = null;
  for (;;) {
    signal?.throwIfAborted();
    const remainingMs = deadline - performance.now();
    try {
      return await call(Math.max(1, Math.min(Math.ceil(attemptTimeoutMs), remainingMs)));
    } catch (error) {
      if (effect !== "none" && isCoreError(error) && error.outcome === "unknown") {
        ambiguousError ??= error;
        onUnknown?.(error);
      }
      const isRetryable =
        retryableCodes.some((code) => isCoreError(error, code)) &&
        performance.now() + retryDelayMs + minAttemptMs < deadline;
      // Members time out slightly early so that their response arrives. If this attempt had all the
      // remaining time, that time is used up.
      const isOutOfTime = isCoreError(error, "OCTOPII_TIMEOUT") && attemptTimeoutMs >= remainingMs;
      if (!isRetryable || isOutOfTime || (ambiguousError !== null && effect === "once"))
        throw keepUnknownOutcome(error, ambiguousError);
    }
    attemptTimeoutMs *= 2;
    await new Promise((resolve) => setTimeout(resolve, retryDelayMs));
  }
}

/**
 * Keeps the outcome `unknown` if an earlier attempt had it, even though the last attempt definitely
 * failed.
 */
function keepUnknownOutcome(last: unknown, ambiguousError: CoreError | null): unknown {
  if (ambiguousError === null || !isCoreError(last) || last.outcome === "unknown") return last;
  const message = `An earlier attempt had an unknown outcome: ${ambiguousError.message} The last attempt failed: ${last.message}`;
  return new CoreError(ambiguousError.code, message, {
    outcome: "unknown",
    cause: last,
    details: ambiguousError.details,
  });
}
