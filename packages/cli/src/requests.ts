import { getErrorMessage } from "@octopii/common";
import { CoreError, isCoreError } from "@octopii/core";
import { isStoreError, StoreError } from "@octopii/store";
import { CliError } from "./errors.js";
import { type RetryOptions, retry } from "./retry.js";

/** The default timeout of a command. Long enough to include an election. */
export const defaultTimeoutMs = 10_000;
/**
 * How long the first attempt of a read may take before it is retried, possibly on another member.
 */
const firstAttemptTimeoutMs = 1_000;

/** Options of {@link runChange}. */
export interface ChangeOptions<Value = unknown> {
  /**
   * The completed change as a clause that follows "It is unknown whether", such as
   * `"colour" was stored`.
   */
  readonly what: string;
  /** The command that shows whether the change was applied. */
  readonly check: string;
  /**
   * Whether the change waits for a joining node to catch up. A timeout then keeps the cluster's
   * message, which gives the cause and says whether the node was added.
   */
  readonly waitsForCatchUp?: boolean | undefined;
  /**
   * Completes the change after an attempt with an unknown outcome, whether or not that attempt was
   * applied. Default: the unknown outcome is reported.
   */
  readonly resume?: ((timeoutMs: number) => Promise<Value>) | undefined;
  /** Default: {@link defaultTimeoutMs}. */
  readonly timeoutMs?: number | undefined;
  /** Aborts the change, which then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

type ReadOptions = Pick<ChangeOptions, "timeoutMs" | "signal"> &
  Partial<Pick<RetryOptions, "attemptTimeoutMs">>;

/**
 * Runs a read-only request, retrying until the timeout.
 * @throws `OCTOPII_CLI_NO_QUORUM` if the cluster did not respond in time.
 */
export async function runRead<Value>(
  call: (timeoutMs: number) => Promise<Value>,
  {
    timeoutMs = defaultTimeoutMs,
    signal,
    attemptTimeoutMs = firstAttemptTimeoutMs,
  }: ReadOptions = {},
): Promise<Value> {
  try {
    return await retry(call, {
      timeoutMs,
      attemptTimeoutMs,
      effect: "none",
      ...(signal && { signal }),
    });
  } catch (error) {
    throw isTimeoutOrUnavailable(error)
      ? createNoQuorumError(error, "did not respond", "", timeoutMs)
      : error;
  }
}

/** Like {@link runRead}, for a query of the store, whose client retries by itself. */
export function runQuery<Value>(
  call: (timeoutMs: number) => Promise<Value>,
  options: Pick<ChangeOptions, "timeoutMs" | "signal">,
): Promise<Value> {
  return runRead(call, { ...options, attemptTimeoutMs: Number.POSITIVE_INFINITY });
}

/**
 * Runs a request that changes state. Without `resume`, it is retried only while it has definitely
 * not been applied.
 * @throws `OCTOPII_CLI_NO_QUORUM` if the request timed out and was not applied.
 * @throws An error with the outcome `unknown` if the request may have been applied.
 */
export async function runChange<Value>(
  call: (timeoutMs: number) => Promise<Value>,
  change: ChangeOptions<Value>,
): Promise<Value> {
  const { what, check, waitsForCatchUp, resume, timeoutMs = defaultTimeoutMs, signal } = change;
  let attempt = call;
  // The client fails over by itself while nothing has been applied. A shorter attempt timeout would
  // only cause more unknown outcomes.
  const options: RetryOptions = {
    timeoutMs,
    attemptTimeoutMs: timeoutMs,
    effect: resume === undefined ? "once" : "idempotent",
    onUnknown: () => {
      attempt = resume ?? call;
    },
    ...(signal && { signal }),
  };
  try {
    return await retry((limit) => attempt(limit), options);
  } catch (error) {
    if (signal?.aborted) throw signal.reason;
    if (hasUnknownOutcome(error)) {
      const message = `It is unknown whether ${what}: the cluster did not confirm it, but may have applied it or may apply it later. Cause: ${error.message} Run "${check}" to check.`;
      const options = { outcome: "unknown", cause: error } as const;
      throw isStoreError(error)
        ? new StoreError(error.code, message, options)
        : new CoreError(error.code, message, options);
    }
    if (waitsForCatchUp && isCoreError(error, "OCTOPII_TIMEOUT")) {
      const message = `${error.message} Use --timeout to wait longer than ${timeoutMs / 1_000} s, and "${check}" to check the current state.`;
      throw new CoreError(error.code, message, { outcome: error.outcome, cause: error });
    }
    throw isTimeoutOrUnavailable(error)
      ? createNoQuorumError(
          error,
          "did not complete the request",
          ", and nothing was changed",
          timeoutMs,
        )
      : error;
  }
}

/** Whether the error means that the cluster did not respond. */
export function isTimeoutOrUnavailable(error: unknown): boolean {
  return (
    isCoreError(error, "OCTOPII_TIMEOUT") ||
    isCoreError(error, "OCTOPII_UNAVAILABLE") ||
    isStoreError(error, "OCTOPII_TIMEOUT") ||
    isStoreError(error, "OCTOPII_UNAVAILABLE")
  );
}

/** Whether the request that failed with this error may have been applied. */
export function hasUnknownOutcome(error: unknown): error is CoreError | StoreError {
  return (isCoreError(error) || isStoreError(error)) && error.outcome === "unknown";
}

function createNoQuorumError(
  cause: unknown,
  problem: string,
  consequence: string,
  timeoutMs: number,
): CliError {
  const message = `The cluster ${problem} within ${timeoutMs / 1_000} s${consequence}. Check that a majority of its nodes are up. Cause: ${getErrorMessage(cause)}`;
  return new CliError("OCTOPII_CLI_NO_QUORUM", message, { cause });
}
