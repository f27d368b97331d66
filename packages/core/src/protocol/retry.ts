import type { Clock } from "@octopii/interfaces";
import type { CallOptions } from "../types/call-options.js";
import { CoreError, isCoreError } from "../types/errors.js";
import { isRetryable, toCallerError } from "./error-mapping.js";
import type { RetryTimers } from "./retry-timers.js";

/** The pause between attempts, unless something changes sooner: short against an election, long against a call. */
const pauseMs = 50;

/** How long any call may take: what fits into the system's timers, some 24 days. */
export const maxCallTimeoutMs: number = 2 ** 31 - 1;

/** What a call is given that may take several attempts. */
export interface RetryOptions extends CallOptions {
  /** Begin no further attempt after this: the caller can turn to another member, and this one may be cut off. Default: the call's time. */
  readonly retryMs?: number;
}

/** Time and cancellation of one call that may take several attempts. */
export class RetryContext {
  readonly #clock: Clock;
  readonly #pauses: RetryTimers;
  readonly #deadline: number;
  readonly #retryUntil: number;
  readonly #misuse: RangeError | null;
  readonly #signal: AbortSignal | undefined;

  constructor(clock: Clock, pauses: RetryTimers, options: RetryOptions, defaultTimeoutMs: number) {
    this.#clock = clock;
    this.#pauses = pauses;
    this.#signal = options.signal;
    const given = options.timeoutMs ?? defaultTimeoutMs;
    this.#misuse = isDuration(given)
      ? null
      : new RangeError(
          `timeoutMs must be a number of milliseconds, 0 or more and finite, not ${String(given)}.`,
        );
    const timeoutMs = Math.min(given, maxCallTimeoutMs);
    this.#deadline = clock.now() + timeoutMs;
    this.#retryUntil = Math.min(this.#deadline, clock.now() + (options.retryMs ?? timeoutMs));
  }

  /** What an attempt may use. */
  get options(): { timeoutMs: number; signal?: AbortSignal } {
    const timeoutMs = Math.max(0, this.#deadline - this.#clock.now());
    return this.#signal === undefined ? { timeoutMs } : { timeoutMs, signal: this.#signal };
  }

  /** What the next attempt may use. @throws RangeError for options that make no sense; the signal's reason when it is aborted. */
  checked(): { timeoutMs: number; signal?: AbortSignal } {
    this.#check();
    return this.options;
  }

  /** Waits a moment before another attempt. @returns false at once, if there is no time for one. */
  async pauseIfTimeIsLeft(): Promise<boolean> {
    if (this.#clock.now() + pauseMs >= this.#deadline) return false;
    await this.#pauses.take(pauseMs, this.#signal);
    return true;
  }

  /** Runs `attempt` once, and gives its error the form that callers know. */
  async once<Value>(
    attempt: (options: { timeoutMs: number; signal?: AbortSignal }) => Promise<Value>,
  ): Promise<Value> {
    this.#check();
    try {
      return await attempt(this.options);
    } catch (error) {
      throw toCallerError(error);
    }
  }

  /**
   * Runs `attempt` until it succeeds, fails for good, or time is up; then its last error is thrown.
   * @param harmless - it changes nothing, so it may be repeated though it may have happened.
   */
  async run<Value>(
    attempt: (options: { timeoutMs: number; signal?: AbortSignal }) => Promise<Value>,
    harmless = false,
  ): Promise<Value> {
    for (;;) {
      this.#check();
      try {
        return await attempt(this.options);
      } catch (error) {
        const callerError = toCallerError(error);
        if (!isRetryable(callerError, harmless)) throw callerError;
        if (this.#clock.now() + pauseMs >= this.#retryUntil) throw outOfTime(callerError);
      }
      await this.#pauses.take(pauseMs, this.#signal);
    }
  }

  #check(): void {
    if (this.#misuse !== null) throw this.#misuse;
    this.#signal?.throwIfAborted();
  }
}

const isDuration = (value: unknown): boolean =>
  typeof value === "number" && Number.isFinite(value) && value >= 0;

const outOfTimeWords = "The cluster could not serve this in time: ";

function outOfTime(last: unknown): CoreError {
  const why = isCoreError(last) ? last.message : String(last);
  // The member that was asked may have said so already.
  const message = why.startsWith(outOfTimeWords) ? why : `${outOfTimeWords}${why}`;
  return new CoreError("OCTOPII_CORE_UNAVAILABLE", message, { outcome: "failed", cause: last });
}
