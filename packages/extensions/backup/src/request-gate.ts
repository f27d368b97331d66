import { onAbort } from "@octopii/common";
import type { Scheduler, Timer } from "@octopii/interfaces";

export const maxRequests = 32;
/** The longest delay between two attempts at a destination that fails. */
export const maxRetryDelayMs = 5_000;
/** A window below 1 allows one request after this delay divided by the window. */
const basePauseMs = 100;
/** The waiting requests fail once the pauses since the last success add up to this. */
const maxOutageMs = 12_000;
/** Requests that take this long share a slow link. More of them would time each other out. */
const slowMs = 10_000;
const slowLinkRequests = 4;

/**
 * - `log`: the head, and the objects that it is about to name. One loop sends them one at a time,
 *   with a backoff of its own. They never wait, so no other object can hold up the log.
 * - `listing`: each loop has at most one. It waits for a pause, but not behind transfers.
 * - `bulk`: files, parts, downloads and deletions.
 */
export type RequestKind = "log" | "listing" | "bulk";

interface Waiter {
  readonly kind: RequestKind;
  start(): void;
  fail(error: unknown): void;
}

/**
 * The limit on concurrent requests, and the backoff, of one destination.
 *
 * Both are one number, the window, which works as in TCP: a failure halves it, and a success adds
 * one. Below 1, it becomes a pause after each failure. A success does not reset the window, because
 * a bucket may refuse only some requests, and each accepted one would then release a new flood.
 */
export class RequestGate {
  readonly #scheduler: Scheduler;
  readonly #signal: AbortSignal;
  readonly #waiters = new Set<Waiter>();
  #window = maxRequests;
  #running = 0;
  /** Counts the reductions. Requests that fail together show one fault, so only one counts. */
  #round = 0;
  #pause: Timer | null = null;
  #outageMs = 0;

  /** @param signal - Rejects the waiting requests with its reason. */
  constructor(scheduler: Scheduler, signal: AbortSignal) {
    this.#scheduler = scheduler;
    this.#signal = signal;
    onAbort(signal, (reason) => {
      this.#pause?.cancel();
      this.#failWaiters(reason);
    });
  }

  /**
   * Sends a request when it is its turn.
   * @throws {OutageError} if the destination has failed for too long, even before it is sent.
   */
  async run<Result>(kind: RequestKind, request: () => Promise<Result>): Promise<Result> {
    this.#signal.throwIfAborted();
    await new Promise<void>((start, fail) => {
      this.#waiters.add({ kind, start, fail });
      this.#startWaiters();
    });
    const round = this.#round;
    let isSlow = false;
    const timer = this.#scheduler.setTimer(slowMs, () => {
      isSlow = true;
    });
    try {
      const result = await request();
      this.#recordSuccess(isSlow);
      return result;
    } catch (error) {
      if (round === this.#round && !this.#signal.aborted) this.#recordFailure();
      if (kind === "log" || this.#outageMs < maxOutageMs) throw error;
      // If each request had to use up its own retries, with a pause before each, a restore would
      // report an outage only after many minutes.
      const outage = new OutageError("outage", { cause: error });
      this.#failWaiters(outage);
      throw outage;
    } finally {
      timer.cancel();
      this.#running--;
      this.#startWaiters();
    }
  }

  #recordSuccess(isSlow: boolean): void {
    const window = this.#window;
    const limit = isSlow ? Math.max(slowLinkRequests, window / 2) : maxRequests;
    // The factor applies during a backoff, where one success makes up for two failures.
    this.#window = Math.min(window + 1, window * 4, limit);
    this.#outageMs = 0;
  }

  #recordFailure(): void {
    this.#round++;
    this.#window = Math.max(this.#window / 2, basePauseMs / maxRetryDelayMs);
    if (this.#window >= 1 || this.#pause !== null) return;
    const pauseMs = Math.round(basePauseMs / this.#window);
    this.#outageMs += pauseMs;
    this.#pause = this.#scheduler.setTimer(pauseMs, () => {
      this.#pause = null;
      this.#startWaiters();
    });
  }

  #startWaiters(): void {
    for (const waiter of this.#waiters) {
      if (waiter.kind !== "log" && this.#pause !== null) continue;
      if (waiter.kind === "bulk" && this.#running >= Math.max(1, Math.floor(this.#window)))
        continue;
      this.#waiters.delete(waiter);
      this.#running++;
      waiter.start();
    }
  }

  #failWaiters(error: unknown): void {
    for (const waiter of this.#waiters) waiter.fail(error);
    this.#waiters.clear();
  }
}

/** A request must not be retried. The `cause` is the last failure, possibly of another request. */
export class OutageError extends Error {}
