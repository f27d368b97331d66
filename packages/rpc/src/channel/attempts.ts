import {
  type DeadlineQueue,
  getErrorMessage,
  onAbort,
  type Semaphore,
  toAbortError,
} from "@octopii/common";
import type { CodedError } from "@octopii/interfaces";
import { isRpcError, RpcError } from "../errors.js";
import type { CallQueue } from "./call-queue.js";
import type { CheckResult } from "./connection-check.js";
import {
  type ConnectionPool,
  type Link,
  minBackoffMs,
  type PoolSettings,
  type StartOperation,
} from "./connection-pool.js";
import type { PendingCalls } from "./pending-calls.js";
import { type ChannelPolicy, classify, type Failure } from "./policy.js";
import type { SlowCalls } from "./slow-calls.js";
import type { ChannelCallOptions } from "./types.js";

const idleTimeoutAdvice =
  "The connection timed out, so the server is unreachable or its process is blocked. If a handler blocks, move its work to a thread, or raise transportOptions.idleTimeoutMs on both ends.";

/** The state that the calls of one channel share. */
export interface ChannelState extends PoolSettings {
  readonly pool: ConnectionPool;
  readonly policy: ChannelPolicy;
  readonly defaultTimeoutMs: number;
  /** The calls that are watched for a silent server. */
  readonly watched: DeadlineQueue;
  readonly slowCalls: SlowCalls;
  readonly queue: CallQueue;
  /** Limits the calls that are repeated because the server discarded their responses. */
  readonly repeats: Semaphore;
  /** The calls that had to connect, wait for room or retry. */
  readonly pending: PendingCalls;
  /** Aborts when `close()` stops waiting for `pending`. */
  readonly closed: AbortSignal;
}

/**
 * The deadline and the retry rules of one call or stream, across its attempts.
 *
 * A retry must not run a handler twice. An error with the outcome `failed` proves that the attempt
 * had no effect. After any other error, the request is sent again only if the caller has declared
 * it idempotent.
 *
 * The final outcome must cover all attempts. If an earlier one may have run and the last was never
 * sent, the last error alone would claim that the call had no effect. `#mayHaveRun` remembers the
 * earlier attempt, and turns the outcome into `unknown`.
 */
export class Attempts {
  /** Whether the call failed with an error that every server would return. */
  isRequestError = false;
  protected readonly channel: ChannelState;
  protected readonly method: string;
  protected options: ChannelCallOptions;
  /** Ends a wait for a connection or a retry. */
  protected signal: AbortSignal | undefined;
  /** Ends such a wait when the channel closes. */
  protected closeSignal: AbortSignal;
  #deadline: number;
  /** The number of backoffs so far, which determines the next delay. */
  #failures = 0;
  #failovers = 0;
  /** Consecutive attempts that failed as `refused`. `Failure.kind` defines the kinds. */
  #refusals = 0;
  #previous: unknown = null;
  #mayHaveRun = false;
  /** Whether an attempt ended because its connection reached the idle timeout. */
  #hasIdledOut = false;

  constructor(
    channel: ChannelState,
    method: string,
    options: ChannelCallOptions,
    deadline: number,
  ) {
    this.channel = channel;
    this.method = method;
    this.options = options;
    this.signal = options.signal;
    this.closeSignal = channel.closed;
    this.#deadline = deadline;
  }

  protected restartDeadline(timeoutMs: number): void {
    this.#deadline = this.channel.clock.now() + timeoutMs;
  }

  protected getRemainingMs(): number {
    // The deadline is a floating-point sum, so the difference can slightly exceed the timeout. The
    // client rejects a timeout above `maxTimeoutMs`, so the result is capped.
    return Math.min(this.#deadline - this.channel.clock.now(), this.channel.maxTimeoutMs);
  }

  /**
   * Returns a connection that is ready for the call. Dials, with backoff, until the deadline.
   * @param found - The result of `pool.find`, if the caller has it. With round robin, a second
   *   lookup would skip that server.
   */
  protected async connect(found?: Link): Promise<Link> {
    const { pool } = this.channel;
    const { address, retry } = this.options;
    let mayRetry = address === undefined && retry !== false;
    for (let next = found; ; next = undefined) {
      this.#checkActive();
      try {
        const link =
          next ??
          pool.find(address) ??
          (await this.#wait(pool.connect(address, this.getRemainingMs())));
        if (link === null) continue;
        if (!this.needsCheck(link, this.channel.clock.now())) return link;
        const result = await this.#wait(this.#joinCheck(link));
        if (result === "alive") return link;
        // The server may only be blocked. The request would have waited for it until the deadline,
        // so the call keeps dialing for as long.
        if (result === "silent") mayRetry = true;
      } catch (error) {
        this.#checkActive();
        if (!mayRetry || !isRpcError(error, "OCTOPII_RPC_UNAVAILABLE")) throw error;
        await this.#backOff(error);
      }
    }
  }

  /** Whether the call has to wait for a `ConnectionCheck` before it is sent on `link`. */
  protected needsCheck({ check, close }: Link, now: number): boolean {
    // On a connection that is known to be closed, the call fails locally with the reason.
    if (close !== null) return false;
    if (check.running !== null) return true;
    const { idempotent, retry } = this.options;
    return (!idempotent || retry === false) && check.isDue(now);
  }

  #joinCheck(link: Link): StartOperation<CheckResult> {
    const { scheduler, pool, slowCalls } = this.channel;
    const isPinned = this.options.address !== undefined;
    return (resolve, reject) => {
      void link.check.run().then(resolve);
      if (!isPinned) slowCalls.watch();
      const timer = scheduler.setTimer(Math.max(0, this.getRemainingMs()), () => {
        if (!isPinned) pool.failOverFrom(link.address);
        const message = `The request was not sent: ${link.address} did not respond to a ping before the deadline. It is safe to retry.`;
        reject(new RpcError("DEADLINE_EXCEEDED", message, { outcome: "failed" }));
      });
      return () => timer.cancel();
    };
  }

  /**
   * Handles a failed attempt. Resolves when the next attempt is due, or rejects if there is none.
   * @param canResend - Whether the request is still available.
   */
  protected async recover(
    error: unknown,
    link: Link,
    sentAt: number,
    canResend = true,
  ): Promise<void> {
    const { pool } = this.channel;
    const { address, idempotent, retry } = this.options;
    const failure = await this.#classify(error, link, sentAt);
    const reported = failure.error ?? error;
    if (link.close?.by === "timeout") this.#hasIdledOut = true;
    this.isRequestError = failure.kind === "request";
    if (this.isRequestError || address !== undefined) throw reported;
    pool.failOverFrom(link.address);
    if (failure.kind === "server") void pool.leaveIfFrozen(link);
    this.#refusals = failure.kind === "refused" ? this.#refusals + 1 : 0;
    if (failure.kind === "server" || this.#refusals >= pool.addresses.length) throw reported;
    const mayHaveRun = (reported as CodedError | null)?.outcome !== "failed";
    if (!canResend || (mayHaveRun && !idempotent)) throw error;
    // A server that refuses every call is skipped like one that cannot be dialed.
    if (retry === false && failure.kind !== "refused") throw reported;
    this.#mayHaveRun ||= mayHaveRun;
    if (failure.metadata !== undefined) {
      const metadata = { ...this.options.metadata, ...failure.metadata };
      this.options = { ...this.options, metadata };
    }
    // A backoff gives a failed server time to recover. The next server does not need that, so the
    // call fails over without a delay until it has made one attempt per address.
    if (this.#failovers++ < pool.addresses.length - 1 && this.getRemainingMs() > minBackoffMs)
      this.#previous = reported;
    else if (!link.isAbandoned) await this.#backOff(reported);
  }

  /**
   * Waits for a permit to repeat a call that ran, but whose response was discarded. The caller must
   * release it.
   * @throws `error` if there is none before the deadline.
   */
  protected async acquireRepeat(error: unknown): Promise<void> {
    const { scheduler, repeats } = this.channel;
    this.#mayHaveRun = true;
    this.#previous = error;
    this.#checkActive();
    const waiting = new AbortController();
    const abort = (reason: unknown): void => waiting.abort(reason);
    const timer = scheduler.setTimer(Math.max(0, this.getRemainingMs()), () => abort(error));
    const stops = [onAbort(this.signal, abort), onAbort(this.closeSignal, abort)];
    try {
      await repeats.acquire(waiting.signal);
    } finally {
      timer.cancel();
      for (const stop of stops) stop();
    }
  }

  /** Returns the error for the caller, which accounts for the earlier attempts. */
  protected toFinalError(last: unknown): unknown {
    const error =
      last === this.options.signal?.reason ? toAbortError(last) : this.#addHistory(last);
    return this.channel.policy.mapError?.(error, this.method) ?? error;
  }

  #addHistory(error: unknown): unknown {
    if (!isRpcError(error)) return this.#mayHaveRun ? withUnknownOutcome(error) : error;
    const { status, details, cause } = error;
    const outcome = this.#mayHaveRun ? "unknown" : error.outcome;
    // An attempt that starts just before the deadline only times out, which would hide why the call
    // was retried. The message therefore includes the previous error.
    const history =
      status === "DEADLINE_EXCEEDED" && this.#previous !== null
        ? `${error.message} The previous attempt failed: ${getErrorMessage(this.#previous)}`
        : error.message;
    const message = this.#hasIdledOut ? `${history} ${idleTimeoutAdvice}` : history;
    if (outcome === error.outcome && message === error.message && error.method !== null)
      return error;
    return new RpcError(status, message, {
      outcome,
      cause,
      method: this.method,
      ...(details && { details }),
    });
  }

  async #classify(error: unknown, link: Link, sentAt: number): Promise<Failure> {
    const { clock, scheduler, policy, connectTimeoutMs } = this.channel;
    // A closing connection fails its calls one turn before it reports why. The policy classifies by
    // that reason, so wait for it. The wait ends after a turn, because the connection may stay
    // open.
    if (isRpcError(error, "OCTOPII_RPC_UNAVAILABLE") && link.close === null)
      await Promise.race([
        link.client.connection.closed,
        new Promise<void>((resolve) => scheduler.nextTurn(resolve)),
      ]);
    // A full send queue rejects a call without any I/O. A caller that retries in a loop would never
    // yield to the event loop, so the queue would never drain. Delay the error by one turn.
    if (isRpcError(error, "OCTOPII_RPC_RESOURCE_EXHAUSTED"))
      await new Promise<void>((resolve) => scheduler.nextTurn(resolve));
    const failure = policy.classify?.({
      error,
      method: this.method,
      address: link.address,
      isPinned: this.options.address !== undefined,
      isSlow: clock.now() - sentAt >= connectTimeoutMs,
      close: link.close,
    });
    return failure ?? classify(error);
  }

  async #backOff(cause: unknown): Promise<void> {
    const { pool, scheduler } = this.channel;
    this.#checkActive();
    const attempts = ++this.#failures;
    const remainingMs = this.getRemainingMs();
    if (remainingMs <= minBackoffMs) {
      const message = `No server was available until the deadline: ${getErrorMessage(cause)}`;
      throw new RpcError("UNAVAILABLE", message, {
        outcome: "failed",
        cause,
        details: { attempts },
      });
    }
    this.#previous = cause;
    // Shorten the last delay so that one more attempt fits before the deadline.
    const delayMs = Math.min(pool.getBackoffMs(attempts), Math.ceil(remainingMs - minBackoffMs));
    await this.#wait<void>((resolve) => {
      const timer = scheduler.setTimer(delayMs, resolve);
      return () => timer.cancel();
    });
  }

  /**
   * Runs an operation until it ends, the call is cancelled or the channel closes. Returns null if
   * `Channel.preferredAddress` is changed first, so that the call tries that address at once.
   */
  async #wait<Value>(start: StartOperation<Value>): Promise<Value | null> {
    let stops: (() => void)[] = [];
    try {
      return await new Promise<Value | null>((resolve, reject) => {
        stops = [
          start(resolve, reject),
          onAbort(this.signal, reject),
          onAbort(this.closeSignal, reject),
        ];
        if (this.options.address === undefined)
          stops.push(this.channel.pool.onMove(() => resolve(null)));
      });
    } finally {
      for (const stop of stops) stop();
    }
  }

  #checkActive(): void {
    this.signal?.throwIfAborted();
    this.closeSignal.throwIfAborted();
  }
}

/**
 * Replaces the outcome `failed` in an error of any class. Returns a copy, because a policy may use
 * one error for several calls.
 */
function withUnknownOutcome(error: unknown): unknown {
  if ((error as CodedError | null)?.outcome !== "failed") return error;
  const { message, cause, stack } = error as CodedError;
  const copy = new Error(message, { cause });
  Object.assign(copy, error, { stack, outcome: "unknown" });
  Object.setPrototypeOf(copy, Object.getPrototypeOf(error));
  return copy;
}
