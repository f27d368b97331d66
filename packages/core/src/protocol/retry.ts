import {
  aNumber,
  anything,
  aSignal,
  boolean,
  formatValue,
  oneOf,
  type PendingWork,
  type Rules,
  validateOptions,
} from "@octopii/common";
import type { Clock, Outcome } from "@octopii/interfaces";
import { isRaftError } from "@octopii/raft";
import type { CallOptions, QueryOptions } from "../types/call-options.js";
import { CoreError, type CoreErrorCode, isCoreError } from "../types/errors.js";
import { isRetryable, toCallerError } from "./error-mapping.js";
import type { RetryTimers } from "./retry-timers.js";

const callRules: Rules<QueryOptions> = {
  signal: aSignal,
  timeoutMs: anything,
  consistency: oneOf("linearizable", "lease", "stale"),
  hedge: boolean,
  stateMachine: anything,
};
const retryRules = { ...callRules, retryMs: aNumber };

/** The delay between attempts, unless a leader is elected sooner. Long compared with a call. */
const retryDelayMs = 50;

/** The longest possible deadline, about 24 days, which is the limit of Node.js timers. */
export const maxCallTimeoutMs: number = 2 ** 31 - 1;

/** Options of a call that may be retried. */
export interface RetryOptions extends CallOptions {
  /**
   * Start no new attempt after this long, so that a remote caller can try another member. Default:
   * the call's deadline.
   */
  readonly retryMs?: number;
}

/** The default options of a frequent call. They need no validation. */
export const noOptions: CallOptions = Object.freeze({});

/** Returns the error that a call with these options rejects with, or null if they are valid. */
export function validateCallOptions(options: RetryOptions): Error | null {
  if (options === noOptions) return null;
  // The second check leaves the internal option out of the message.
  const wrong =
    validateOptions("Invalid call", options, retryRules) &&
    validateOptions("Invalid call", options, callRules);
  if (wrong !== null || isDuration(options.timeoutMs ?? 0)) return wrong;
  return new RangeError(
    `timeoutMs must be a finite number of at least 0, got ${formatValue(options.timeoutMs)}.`,
  );
}

/** Tracks the deadline and cancellation of one call across its attempts. */
export class RetryContext {
  /** The call's `stateMachine` option. */
  readonly stateMachine: string | undefined;
  readonly #clock: Clock;
  readonly #retryTimers: RetryTimers;
  readonly #deadline: number;
  readonly #retryUntil: number;
  readonly #invalid: Error | null;
  readonly #signal: AbortSignal | undefined;
  readonly #describeCauses: (() => readonly string[]) | undefined;

  /** @param describeCauses - Returns sentences that explain why the cluster may be unavailable. */
  constructor(
    clock: Clock,
    retryTimers: RetryTimers,
    provided: RetryOptions,
    defaultTimeoutMs: number,
    describeCauses?: () => readonly string[],
  ) {
    this.#describeCauses = describeCauses;
    this.#clock = clock;
    this.#retryTimers = retryTimers;
    this.#invalid = validateCallOptions(provided);
    const options = this.#invalid === null ? provided : { timeoutMs: 0 };
    this.#signal = options.signal;
    this.stateMachine = options.stateMachine;
    const timeoutMs = Math.min(options.timeoutMs ?? defaultTimeoutMs, maxCallTimeoutMs);
    this.#deadline = clock.now() + timeoutMs;
    this.#retryUntil = Math.min(this.#deadline, clock.now() + (options.retryMs ?? timeoutMs));
  }

  /** The remaining time and the signal, for the next attempt. */
  get options(): { timeoutMs: number; signal?: AbortSignal } {
    const timeoutMs = Math.max(0, this.#deadline - this.#clock.now());
    return this.#signal === undefined ? { timeoutMs } : { timeoutMs, signal: this.#signal };
  }

  /**
   * Like {@link options}.
   * @throws {RangeError} if `timeoutMs` is invalid; or the signal's reason if it has aborted.
   */
  checked(): { timeoutMs: number; signal?: AbortSignal } {
    this.#check();
    return this.options;
  }

  /**
   * Waits for the retry delay.
   * @returns False, immediately, if there is no time for another attempt.
   */
  async sleepIfTimeRemains(): Promise<boolean> {
    if (this.#clock.now() + retryDelayMs >= this.#deadline) return false;
    await this.#retryTimers.sleep(retryDelayMs, this.#signal);
    return true;
  }

  /** Runs `attempt` once and converts its error with `toCallerError`. */
  async once<Value>(
    attempt: (options: { timeoutMs: number; signal?: AbortSignal }) => Promise<Value>,
  ): Promise<Value> {
    this.#check();
    try {
      return await attempt(this.options);
    } catch (error) {
      throw this.#explain(toCallerError(error), null);
    }
  }

  /**
   * Retries `attempt` until it succeeds, fails permanently, or runs out of time.
   * @param idempotent - Also retry after an unknown outcome.
   * @param pending - Counts the call until it settles.
   */
  async run<Value>(
    attempt: (options: { timeoutMs: number; signal?: AbortSignal }) => Promise<Value>,
    idempotent = false,
    pending?: PendingWork,
  ): Promise<Value> {
    let previous: CoreError | null = null;
    pending?.begin();
    try {
      for (;;) {
        this.#check();
        const { wakeCount } = this.#retryTimers;
        try {
          return await attempt(this.options);
        } catch (error) {
          const callerError = toCallerError(error);
          if (!isRetryable(callerError, idempotent)) throw this.#explain(callerError, previous);
          if (this.#clock.now() + retryDelayMs >= this.#retryUntil)
            throw this.#explain(deadlineError(callerError), previous);
          previous = callerError as CoreError;
        }
        // The old leader's rejection may arrive after the new leader is known.
        if (wakeCount === this.#retryTimers.wakeCount)
          await this.#retryTimers.sleep(retryDelayMs, this.#signal);
      }
    } finally {
      pending?.end();
    }
  }

  /**
   * Appends the known causes to an error that an unreachable member can produce. The last attempt
   * may have had too little time to learn them, so a timeout also reports the previous attempt.
   */
  #explain(error: unknown, previous: CoreError | null): unknown {
    if (!isCoreError(error)) return error;
    const { code, message, outcome, cause, details } = error;
    if (!networkCodes.includes(code) && !isRaftError(cause, "OCTOPII_RAFT_CATCH_UP_FAILED"))
      return error;
    const causes = (this.#describeCauses?.() ?? []).filter((one) => !message.includes(one));
    if (code === "OCTOPII_TIMEOUT" && previous !== null)
      causes.unshift(`The previous attempt failed: ${previous.message}`);
    if (causes.length === 0) return error;
    return new CoreError(code, [message, ...causes].join(" "), { outcome, cause, details });
  }

  #check(): void {
    if (this.#invalid !== null) throw this.#invalid;
    this.#signal?.throwIfAborted();
  }
}

const networkCodes: readonly CoreErrorCode[] = [
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_TIMEOUT",
  "OCTOPII_CORE_TRANSFER_FAILED",
];

const isDuration = (value: unknown): boolean =>
  typeof value === "number" && Number.isFinite(value) && value >= 0;

const deadlinePrefix = "The cluster was unavailable until the deadline: ";

/** Creates the error of a call whose retries ran out of time. */
export function deadlineError(last: unknown, outcome: Outcome = "failed"): CoreError {
  const why = isCoreError(last) ? last.message : String(last);
  // A remote member may have added the prefix already.
  const message = why.startsWith(deadlinePrefix) ? why : `${deadlinePrefix}${why}`;
  return new CoreError("OCTOPII_UNAVAILABLE", message, { outcome, cause: last });
}
