import { maxTimerMs, onAbort, toAbortError } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import { systemClock, systemScheduler } from "@octopii/system";
import { admitted, type CallEntry, callEntries } from "../channel/call-entry.ts";
import type { CallOptions, CallTarget } from "../connection/client.ts";
import { RpcError } from "../errors.ts";

type Timing = NonNullable<CallTarget["timing"]>;

/** For a target without `timing`. It applies its default timeout itself, after the interceptors. */
const unknownTiming: Timing = {
  clock: systemClock,
  scheduler: systemScheduler,
  defaultTimeoutMs: Infinity,
};

/**
 * Applies a call's timeout to a client's interceptors. The target enforces the deadline while it
 * has the call, so a timer runs here only before `next()` and after its result. Before `next()`,
 * the call's signal also applies, and a channel's `close()` waits for the call.
 */
export class CallDeadline {
  readonly #method: string;
  readonly #isUnary: boolean;
  readonly #options: Pick<CallOptions, "signal"> & { timeoutMs?: number; [admitted]?: true };
  readonly #timing: Timing;
  readonly #entry: CallEntry | undefined;
  readonly #timeoutMs: number;
  #deadline = Infinity;
  #phase: "unsent" | "sent" | "ended" = "unsent";
  #timer: Timer | null = null;
  #stops: (() => void)[] | null = null;
  #reject: (error: unknown) => void = () => undefined;

  /** @param options - Receives the time that remains after the last interceptor. */
  constructor(target: CallTarget, method: string, isUnary: boolean, options: CallOptions) {
    this.#method = method;
    this.#isUnary = isUnary;
    this.#options = options;
    this.#timing = target.timing ?? unknownTiming;
    this.#entry = callEntries.get(target);
    this.#timeoutMs = options.timeoutMs ?? (isUnary ? this.#timing.defaultTimeoutMs : Infinity);
  }

  /** Starts the timeout, and runs the interceptors. The last one must lead to {@link send}. */
  run(intercept: () => Promise<unknown>): Promise<unknown> {
    const { signal } = this.#options;
    const entry = this.#entry;
    this.#deadline = this.#timing.clock.now() + this.#timeoutMs;
    entry?.pending.begin();
    return new Promise((resolve, reject) => {
      this.#reject = reject;
      if (signal?.aborted) return this.#fail(toAbortError(signal.reason));
      if (entry?.closing.aborted) return this.#fail(entry.closing.reason);
      const succeed = (response: unknown): void => {
        this.#enter("ended");
        resolve(response);
      };
      intercept().then(succeed, this.#fail);
      // Most interceptors call `next()` at once, and need neither a timer nor a listener.
      if (this.#phase !== "unsent") return;
      if (signal?.aborted) return this.#fail(toAbortError(signal.reason));
      this.#stops = [
        onAbort(signal, (reason) => this.#fail(toAbortError(reason))),
        onAbort(entry?.closed, this.#fail),
      ];
      this.#failAtDeadline(() => this.#createExpiryError());
    });
  }

  /** Passes the call to its target, with the time that remains. */
  send(invoke: () => unknown): Promise<unknown> {
    if (this.#phase === "ended") {
      const message = `"${this.#method}" timed out or was canceled before next(), so it was not sent.`;
      throw new RpcError("CANCELLED", message, { outcome: "failed", method: this.#method });
    }
    const remainingMs = Math.ceil(this.#deadline - this.#timing.clock.now());
    // Rounding must not add a millisecond to a timeout of `maxTimeoutMs`.
    if (this.#timeoutMs !== Infinity)
      this.#options.timeoutMs = Math.min(this.#timeoutMs, remainingMs);
    // A stream starts later, so the channel may be closing by then.
    if (this.#entry !== undefined && (this.#entry.closing.aborted || !this.#isUnary))
      this.#options[admitted] = true;
    try {
      const result = Promise.resolve(invoke());
      result.then(
        () => this.#failAtDeadline(() => this.#createExpiryError()),
        (error: unknown) => this.#failAtDeadline(() => error),
      );
      return result;
    } finally {
      this.#enter("sent");
    }
  }

  #failAtDeadline(getError: () => unknown): void {
    const { clock, scheduler } = this.#timing;
    const remainingMs = Math.max(0, this.#deadline - clock.now());
    if (this.#phase !== "ended" && remainingMs <= maxTimerMs)
      this.#timer = scheduler.setTimer(remainingMs, () => this.#fail(getError()));
  }

  #createExpiryError(): RpcError {
    const isSent = this.#phase === "sent";
    const problem = isSent ? "return after the response" : "call next()";
    const message = `The interceptors of "${this.#method}" did not ${problem} within the timeout of ${this.#timeoutMs} ms. Make them faster, or raise timeoutMs.`;
    const outcome = isSent ? "unknown" : "failed";
    return new RpcError("DEADLINE_EXCEEDED", message, { outcome, method: this.#method });
  }

  readonly #fail = (error: unknown): void => {
    if (this.#phase === "unsent" && this.#entry !== undefined)
      this.#entry.counters[this.#options.signal?.aborted ? "callsCancelled" : "callsRejected"] += 1;
    this.#enter("ended");
    this.#reject(error);
  };

  #enter(phase: "sent" | "ended"): void {
    const pending = this.#phase === "unsent" ? this.#entry?.pending : undefined;
    this.#phase = phase;
    this.#timer?.cancel();
    if (this.#stops !== null) for (const stop of this.#stops) stop();
    this.#stops = null;
    if (pending === undefined) return;
    // A stream reaches the channel a few microtasks after its last interceptor.
    if (this.#isUnary) pending.end();
    else this.#timing.scheduler.nextTurn(() => pending.end());
  }
}
