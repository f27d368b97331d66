import {
  anything,
  copyError,
  findOptionsError,
  formatValue,
  getBackoffMs,
  getErrorMessage,
  toAbortError,
} from "@octopii/common";
import type { Clock, Outcome } from "@octopii/interfaces";
import type { CallOptions } from "../types/call-options.ts";
import { CoreError, type CoreErrorCode, isCoreError } from "../types/errors.ts";
import { callRules } from "./call-rules.ts";
import { getErrorKind, getOutcome, isRetryable, toCallerError } from "./error-mapping.ts";
import type { RetryTimers } from "./retry-timers.ts";

const rulesByKind = {
  call: callRules,
  session: { ...callRules, again: anything },
};
type CallKind = "call" | "session";

/** The longest delay between attempts, unless very many calls wait. Shorter than an election. */
export const maxRetryDelayMs = 50;

/** Beyond this many waiting calls, their retries are spread to about {@link retriesPerMs}. */
const maxUnspreadCalls = 1_024;
const retriesPerMs = 4;

/** The longest possible deadline, about 24 days, which is the limit of Node.js timers. */
export const maxCallTimeoutMs: number = 2 ** 31 - 1;

/** The default options of a frequent call. They need no validation. */
export const noOptions: CallOptions = Object.freeze({});

/** Returns the error that a call with these options rejects with, or null if they are valid. */
export function findCallOptionsError(options: CallOptions, kind: CallKind = "call"): Error | null {
  if (options === noOptions) return null;
  const wrong = findOptionsError("Invalid call", options, rulesByKind[kind]);
  if (wrong !== null || isDuration(options.timeoutMs ?? 0)) return wrong;
  return new RangeError(
    `timeoutMs must be a finite number of at least 0, got ${formatValue(options.timeoutMs)}.`,
  );
}

/** Throws if the options are invalid or their signal has aborted. */
export function checkCallOptions(options: CallOptions, kind?: CallKind): void {
  const invalid = findCallOptionsError(options, kind);
  if (invalid !== null) throw invalid;
  if (options.signal?.aborted) throw toAbortError(options.signal.reason);
}

/**
 * Decides, for one call, whether a failed attempt is retried and whether the call's outcome is
 * `failed` or `unknown`. Only the node or client where a call was made can know that, because
 * only it sees every attempt.
 *
 * An attempt whose response was lost may have taken effect, even if the next one is refused. If the
 * call reported that refusal as `failed`, the application could repeat a write. After one `unknown`
 * attempt, the outcome of the call therefore stays `unknown`.
 */
export class RetryState {
  /** Whether an earlier attempt may have taken effect, or may still do so. */
  mayHaveRun = false;
  /** The error of the last attempt that was retried. */
  lastError: unknown;
  readonly #isIdempotent: boolean;
  #retries = 0;

  /** @param isIdempotent - Whether the call may run twice, or is deduplicated. */
  constructor(isIdempotent: boolean) {
    this.#isIdempotent = isIdempotent;
  }

  /** Records a failed attempt. Returns the delay before the next one, or null if there is none. */
  recordFailure(error: unknown): number | null {
    this.mayHaveRun ||= getOutcome(error) === "unknown";
    if (!isRetryable(error, this.#isIdempotent)) return null;
    this.lastError = error;
    // The first retries are quick, because another member or the next leader may be ready.
    // After an overload, this retry and all later ones have the longest delay.
    if (getErrorKind(error) === "overload") this.#retries = Infinity;
    return getBackoffMs(this.#retries++, 1, maxRetryDelayMs);
  }

  /** The outcome of the call if it fails now, with no attempt in flight. */
  get outcome(): Outcome {
    return this.mayHaveRun ? "unknown" : "failed";
  }
}

/** The remaining time and the signal of one attempt. */
export interface AttemptLimits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/** The retry loop of a node's own calls and of sessions, with one call's deadline and signal. */
export class RetryContext {
  readonly #clock: Clock;
  readonly #retryTimers: RetryTimers;
  readonly #deadline: number;
  readonly #options: CallOptions;
  readonly #invalid: Error | null;
  readonly #describeCauses: (() => readonly string[]) | undefined;

  /** @param describeCauses - Returns sentences that explain why the cluster may be unavailable. */
  constructor(
    clock: Clock,
    retryTimers: RetryTimers,
    options: CallOptions,
    defaultTimeoutMs: number,
    describeCauses?: () => readonly string[],
  ) {
    this.#describeCauses = describeCauses;
    this.#clock = clock;
    this.#retryTimers = retryTimers;
    this.#invalid = findCallOptionsError(options);
    this.#options = this.#invalid === null ? options : { timeoutMs: 0 };
    const { timeoutMs = defaultTimeoutMs } = this.#options;
    this.#deadline = clock.now() + Math.min(timeoutMs, maxCallTimeoutMs);
  }

  /** The limits of the next attempt. */
  get limits(): AttemptLimits {
    const timeoutMs = Math.max(0, this.#deadline - this.#clock.now());
    const { signal } = this.#options;
    return signal === undefined ? { timeoutMs } : { timeoutMs, signal };
  }

  /**
   * Runs `attempt` until it succeeds, fails permanently, or runs out of time.
   * @param pending - Counts the call until it settles.
   * @throws the error of invalid options or of an abort, or the last attempt's error as
   *   `toCallerError` converts it, with the outcome of the whole call.
   */
  async run<Value>(
    attempt: (limits: AttemptLimits) => Promise<Value>,
    state: RetryState = new RetryState(false),
    pending?: { begin(): void; end(): void },
  ): Promise<Value> {
    if (this.#invalid !== null) throw this.#invalid;
    const { signal, retry } = this.#options;
    pending?.begin();
    try {
      for (;;) {
        signal?.throwIfAborted();
        const { wakeCount } = this.#retryTimers;
        try {
          return await attempt(this.limits);
        } catch (cause) {
          if (isAbortReason(cause, signal)) throw cause;
          const error = toCallerError(cause);
          const previous = state.lastError;
          const delayMs = state.recordFailure(error);
          // A full queue rejects without any I/O. If the application retried in the same turn, the
          // queue would never drain.
          if (delayMs === null && retry !== false && getErrorKind(error) === "overload")
            await this.#retryTimers.sleep(0, signal);
          if (delayMs === null || retry === false) throw this.#appendCauses(error, previous);
          if (this.#clock.now() + maxRetryDelayMs >= this.#deadline)
            throw this.#appendCauses(deadlineError(error), previous);
          // Finding a leader ends the current sleeps, but the old leader's rejection may arrive
          // after that. If a leader was found during the attempt, retry without a delay.
          if (wakeCount === this.#retryTimers.wakeCount)
            await this.#retryTimers.sleep(this.#spreadDelay(delayMs, error), signal);
        }
      }
    } catch (error) {
      if (isAbortReason(error, signal)) throw toAbortError(error);
      throw state.mayHaveRun ? withOutcome(error, "unknown") : error;
    } finally {
      pending?.end();
    }
  }

  /**
   * Thousands of calls that retry every 50 ms would fill the event loop, and prevent the bootstrap
   * or election that they wait for. Their delay therefore grows with their number. Finding a leader
   * ends it early. Nothing ends the delay of an overload early, so that one stays short.
   */
  #spreadDelay(delayMs: number, error: unknown): number {
    const excess = this.#retryTimers.size - maxUnspreadCalls;
    if (excess <= 0 || getErrorKind(error) === "overload") return delayMs;
    const halfRemainingMs = (this.#deadline - this.#clock.now()) / 2;
    return Math.max(delayMs, Math.floor(Math.min(excess / retriesPerMs, halfRemainingMs)));
  }

  /**
   * Appends the known causes to an error that an unreachable member can produce. The last attempt
   * may have had too little time to learn them, so a timeout also reports the previous attempt.
   */
  #appendCauses(error: unknown, previous: unknown): unknown {
    if (!isCoreError(error)) return error;
    const { code, message, outcome, cause, details } = error;
    if (!networkCodes.includes(code) && details?.rejection !== "catchUpFailed") return error;
    // The error of a forwarded call may already list the causes that the leader knows.
    const isExplained = [error, cause].some((one) => isCoreError(one) && "causes" in one.details);
    const causes = isExplained ? [] : [...(this.#describeCauses?.() ?? [])];
    if (code === "OCTOPII_TIMEOUT" && isCoreError(previous))
      causes.unshift(`The previous attempt failed: ${previous.message}`);
    if (causes.length === 0) return error;
    const added = causes.join(" ");
    const options = { outcome, cause, details: { ...details, causes: added } };
    return new CoreError(code, `${message} ${added}`, options);
  }
}

const networkCodes: readonly CoreErrorCode[] = [
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_TIMEOUT",
  "OCTOPII_CORE_TRANSFER_FAILED",
];

const isAbortReason = (error: unknown, signal: AbortSignal | undefined): boolean =>
  signal?.aborted === true && error === signal.reason;

const isDuration = (value: unknown): boolean =>
  typeof value === "number" && Number.isFinite(value) && value >= 0;

/** Returns the error of a call whose retries ran out of time. */
export function deadlineError(last: unknown, outcome: Outcome = "failed"): unknown {
  if (getErrorKind(last) === "overload") return last;
  const message = `The cluster was unavailable until the deadline: ${getErrorMessage(last)}`;
  return new CoreError("OCTOPII_UNAVAILABLE", message, { outcome, cause: last });
}

/** Replaces the outcome of a `CoreError`. Other errors pass through. */
export function withOutcome(error: unknown, outcome: Outcome): unknown {
  if (!isCoreError(error) || error.outcome === outcome) return error;
  return copyError(error, { outcome, cause: error });
}
