import { getErrorMessage } from "@octopii/common";
import { CoreError, isCoreError } from "@octopii/core";
import { RetryState } from "@octopii/core/internal";
import { isStoreError, StoreError } from "@octopii/store";
import { CliError } from "../errors.ts";
import { isTimeoutOrUnavailable } from "./is-timeout-or-unavailable.ts";

/** The default timeout of a command. Long enough to include an election. */
export const defaultTimeoutMs = 10_000;
/**
 * How long the first attempt of a read may take before it is retried, possibly on another member.
 */
const firstAttemptTimeoutMs = 1_000;

/** The options that a request passes on to its client. */
export interface Limits {
  readonly timeoutMs: number;
}

type Request<Value> = (limits: Limits) => Promise<Value>;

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
  readonly resume?: Request<Value> | undefined;
  /** Default: {@link defaultTimeoutMs}. */
  readonly timeoutMs?: number | undefined;
}

/**
 * No retry starts with less time left than this. It would only time out, and that timeout would
 * hide the more useful error of the previous attempt.
 */
const minAttemptMs = 50;

/**
 * Retries an idempotent request until `deadline`. This is for requests that the client does not
 * retry itself, such as those to a specific member. The timeout per attempt starts at
 * `firstAttemptMs`, and doubles after each attempt that used at least half of it.
 */
async function retry<Value>(
  call: Request<Value>,
  deadline: number,
  firstAttemptMs: number,
): Promise<Value> {
  const state = new RetryState(true);
  for (let attemptMs = firstAttemptMs; ;) {
    const startedAt = performance.now();
    try {
      return await call({ timeoutMs: Math.max(1, Math.min(attemptMs, deadline - startedAt)) });
    } catch (error) {
      const delayMs = state.recordFailure(error);
      // Do not retry a timeout of an attempt that had all the remaining time. A little seems to be
      // left only because members time out early, so that their response arrives before the
      // deadline.
      const isTimeout = isCoreError(error, "OCTOPII_TIMEOUT");
      if (delayMs === null || (isTimeout && startedAt + attemptMs >= deadline)) throw error;
      if (performance.now() + delayMs + minAttemptMs >= deadline) throw error;
      if (performance.now() - startedAt >= attemptMs / 2) attemptMs *= 2;
      await new Promise((resolve) => setTimeout(resolve, delayMs));
    }
  }
}

/**
 * Runs a read-only request to chosen members, retrying until the timeout.
 * @throws `OCTOPII_CLI_UNAVAILABLE` if the cluster did not respond in time.
 */
export function runRead<Value>(
  call: Request<Value>,
  options: Pick<ChangeOptions, "timeoutMs"> = {},
): Promise<Value> {
  return runQuery(
    ({ timeoutMs }) => retry(call, performance.now() + timeoutMs, firstAttemptTimeoutMs),
    options,
  );
}

/** Like {@link runRead}, for a query of the store, whose client retries by itself. */
export async function runQuery<Value>(
  call: Request<Value>,
  { timeoutMs = defaultTimeoutMs }: Pick<ChangeOptions, "timeoutMs">,
): Promise<Value> {
  try {
    return await call({ timeoutMs });
  } catch (error) {
    throw isTimeoutOrUnavailable(error)
      ? createNoQuorumError(error, "did not respond", "", timeoutMs)
      : error;
  }
}

/**
 * Runs a request that changes state. Its client retries it while that is safe.
 * @throws `OCTOPII_CLI_UNAVAILABLE` if the request timed out and was not applied.
 * @throws An error with the outcome `unknown` if the request may have been applied.
 */
export async function runChange<Value>(
  call: Request<Value>,
  change: ChangeOptions<Value>,
): Promise<Value> {
  const { what, check, waitsForCatchUp, resume, timeoutMs = defaultTimeoutMs } = change;
  const deadline = performance.now() + timeoutMs;
  try {
    return await call({ timeoutMs }).catch((first: unknown) => {
      const isLost = hasUnknownOutcome(first) && first.code === "OCTOPII_UNAVAILABLE";
      if (resume === undefined || !isLost) throw first;
      // A failure to resume says nothing about the first attempt, whose outcome stays unknown.
      return retry(resume, deadline, timeoutMs).catch((last: unknown) => {
        const message = `${first.message} The last attempt failed: ${getErrorMessage(last)}`;
        throw new CoreError("OCTOPII_UNAVAILABLE", message, { outcome: "unknown", cause: last });
      });
    });
  } catch (error) {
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
  return new CliError("OCTOPII_CLI_UNAVAILABLE", message, { cause });
}
