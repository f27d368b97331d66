import { getErrorMessage, onAbort, PendingWork, toHex } from "@octopii/common";
import { RetryState } from "@octopii/core/client";
import type { Clock, Outcome, Random, Scheduler, Timer } from "@octopii/interfaces";
import { isStoreError, mustWait, StoreError, toStoreError } from "../../definition/errors.js";
import { isStoreRejection } from "../../definition/store.js";
import {
  type Batch,
  type BatchResponse,
  type Call,
  getCallSize,
  getResponseSize,
  isFailure,
  maxBatchBytes,
  maxBatchCalls,
  type Result,
  type StatePosition,
  unpack,
} from "../../execution/requests/batch.js";
import { decodeError } from "../../execution/requests/wire-error.js";
import { Backlog, maxBacklogMs } from "./backlog.js";

/**
 * Sends a batch once, without retrying. It may reject with the outcome `failed` only if this
 * attempt did not run and never will. `TOO_LARGE` means that the first call is too large, not the
 * batch.
 */
export type SendBatch = (batch: Batch, timeoutMs: number) => Promise<BatchResponse>;

export interface BatcherDependencies {
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly random: Random;
}

/** Called before a call settles with its result or error, with the state in which it ran. */
type OnPosition = (position: StatePosition) => void;

interface PendingCall {
  readonly call: Call;
  readonly signal: AbortSignal | undefined;
  readonly onPosition: OnPosition | undefined;
  readonly resolve: (value: unknown) => void;
  readonly reject: (error: unknown) => void;
  readonly stopListening: (() => void) | undefined;
}

/**
 * Calls that were made in the same turn with the same timeout. They are sent as one batch. If the
 * response covers only some of them, the rest are sent as a new batch of the same group.
 */
interface Group {
  calls: PendingCall[];
  /** `count` and `bytes` are the group's share of the limits on pending calls. */
  count: number;
  bytes: number;
  readonly deadline: number;
  /**
   * A batch that is known not to have run is not retried after this time. The retry could be in
   * flight at the deadline, and the caller would get the outcome `unknown` instead of `failed`.
   */
  readonly lastRetryAt: number;
  timer: Timer | null;
  retryTimer: Timer | null;
  /** The batch that retries must repeat unchanged. If null, the next attempt creates a new one. */
  batch: Batch | null;
  isSending: boolean;
  /** The history of the attempts to send `batch`. */
  retries: RetryState;
  /** The attempts that had no response, including those of the group's earlier batches. */
  lostAttempts: number;
  /** The timeout of one attempt. It doubles after timing out, so that a slow batch can finish. */
  attemptTimeoutMs: number;
  /** The next delay for calls that wait for an index, or for the deletion of expired rows. */
  backlogDelayMs: number;
}

const maxPendingCalls = 100_000;
const maxPendingBytes = 256 * 1024 * 1024;
/**
 * Limits on the batches in flight. Further ones wait in the batcher, so that they cannot fill the
 * RPC connection that it shares with other batchers. A batch counts with the size of its calls or,
 * for queries, the expected size of its response if that is larger.
 */
const maxSendingBatches = 512;
const maxSendingBytes = 4 * 1024 * 1024;
/** If the leader refuses a batch's time, it is resent with a corrected time after this delay. */
const correctedTimeDelayMs = 50;
/**
 * About the duration of an election. Attempts need their own timeout because a node that loses
 * power does not close its connections, so the call would wait for its whole deadline.
 */
const firstAttemptTimeoutMs = 2_000;
/** The delay of a waiting call doubles, to leave the leader time for the work that it waits for. */
const firstBacklogDelayMs = 250;
const maxBacklogDelayMs = 2_000;
const maxRetryMarginMs = 250;

/**
 * Sends the calls of each event-loop turn in batches, and retries a batch until its deadline. This
 * is the only retry loop of a store call. It is safe because the leader deduplicates batches.
 */
export class Batcher {
  readonly #send: SendBatch;
  readonly #isReadOnly: boolean;
  readonly #maxBytes: number;
  readonly #maxSendingBytes: number;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #idPrefix: string;
  /** The groups that still accept calls, by timeout. */
  readonly #open = new Map<number, Group>();
  readonly #groups = new Set<Group>();
  /** The groups that wait for room among the batches in flight, in order. */
  readonly #waiting = new Set<Group>();
  readonly #work = new PendingWork();
  readonly #backlog = new Backlog();
  /** The backlog before this turn's first call. A burst is thus accepted or refused as a whole. */
  #backlogMs = 0;
  #sequence = 0;
  #pendingCalls = 0;
  #pendingBytes = 0;
  #sendingBatches = 0;
  #sendingBytes = 0;
  /** The expected size of a response to queries: the last size, or half the previous estimate. */
  #responseBytes = 0;
  /** The leader's log time minus the local monotonic clock, as of the last response. */
  #timeOffset: number;
  /** How long the slowest recent response took. In a busy cluster, attempts get more time. */
  #latencyMs = 0;
  #isClosed = false;

  /**
   * @param isReadOnly - Whether the calls are queries, whose outcome is never `unknown`.
   * @param frameBytes - The size of the largest batch. An RPC connection queues four of them.
   */
  constructor(
    send: SendBatch,
    isReadOnly: boolean,
    frameBytes: number,
    { clock, scheduler, random }: BatcherDependencies,
  ) {
    this.#send = send;
    this.#isReadOnly = isReadOnly;
    this.#maxBytes = Math.min(maxBatchBytes, frameBytes);
    this.#maxSendingBytes = Math.min(maxSendingBytes, frameBytes);
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#idPrefix = toHex(random.bytes(12));
    this.#timeOffset = clock.wallTime() - clock.now();
  }

  /** @throws {StoreError} `CLOSED` or `BUSY`, synchronously. */
  add(
    call: Call,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    onPosition?: OnPosition,
  ): Promise<unknown> {
    if (this.#isClosed) throw createClosedError("failed");
    if (this.#pendingCalls >= maxPendingCalls || this.#pendingBytes >= maxPendingBytes) {
      const message = `${this.#pendingCalls} calls with ${this.#pendingBytes} bytes are pending. Wait for some of them, then retry.`;
      throw new StoreError("OCTOPII_BUSY", message);
    }
    const bytes = getCallSize(call);
    const open = this.#open.get(timeoutMs);
    const hasRoom = open && open.count < maxBatchCalls && open.bytes + bytes <= this.#maxBytes;
    const group = hasRoom ? open : this.#openGroup(timeoutMs);
    group.bytes += bytes;
    this.#pendingBytes += bytes;
    this.#pendingCalls++;
    group.count++;
    return new Promise((resolve, reject) => {
      const stopListening = signal && onAbort(signal, reject);
      group.calls.push({ call, signal, onPosition, resolve, reject, stopListening });
    });
  }

  /** Rejects later calls, and resolves when the pending ones have settled. */
  drain(): Promise<void> {
    this.#isClosed = true;
    return this.#work.waitUntilIdle();
  }

  /** Rejects the pending calls and all later ones. */
  close(): void {
    this.#isClosed = true;
    for (const group of this.#groups) this.#end(group, createClosedError(this.#getOutcome(group)));
  }

  #openGroup(timeoutMs: number): Group {
    const group: Group = {
      calls: [],
      count: 0,
      bytes: 0,
      deadline: this.#clock.now() + timeoutMs,
      lastRetryAt: this.#clock.now() + Math.max(0.9 * timeoutMs, timeoutMs - maxRetryMarginMs),
      timer: this.#scheduler.setTimer(timeoutMs, () => this.#timeOut(group, timeoutMs)),
      retryTimer: null,
      batch: null,
      isSending: false,
      retries: new RetryState(true),
      lostAttempts: 0,
      attemptTimeoutMs: Math.max(firstAttemptTimeoutMs, 3 * this.#latencyMs),
      backlogDelayMs: firstBacklogDelayMs,
    };
    if (this.#open.size === 0) this.#backlogMs = this.#backlog.estimateMs(this.#pendingCalls);
    const backlogMs = this.#backlogMs;
    this.#open.set(timeoutMs, group);
    this.#groups.add(group);
    this.#work.begin();
    this.#scheduler.nextTurn(() => {
      if (this.#open.get(timeoutMs) === group) this.#open.delete(timeoutMs);
      // Refuse here instead of in `add`, so that a loop of retries cannot block the event loop.
      if (backlogMs > maxBacklogMs) this.#end(group, createOverloadError(backlogMs));
      else this.#enqueue(group);
    });
    return group;
  }

  #enqueue(group: Group): void {
    this.#waiting.add(group);
    this.#sendWaiting();
  }

  #sendWaiting(): void {
    for (const group of this.#waiting) {
      // Cap the estimate at half the limit, so that two batches can be in flight even with large
      // responses. The node then prepares one response while the caller processes the other.
      const bytes = Math.max(group.bytes, Math.min(this.#responseBytes, this.#maxSendingBytes / 2));
      const isFull =
        this.#sendingBatches >= maxSendingBatches ||
        (this.#sendingBatches > 0 && this.#sendingBytes + bytes > this.#maxSendingBytes);
      if (isFull) return;
      this.#waiting.delete(group);
      this.#sendingBatches++;
      this.#sendingBytes += bytes;
      void this.#attempt(group).then(() => {
        this.#sendingBatches--;
        this.#sendingBytes -= bytes;
        this.#sendWaiting();
      });
    }
  }

  async #attempt(group: Group): Promise<void> {
    const startedAt = this.#clock.now();
    if (!this.#groups.has(group) || startedAt >= group.deadline) return;
    group.batch ??= this.#createBatch(group, startedAt);
    if (group.calls.length === 0) return this.#end(group, null);
    const timeoutMs = Math.min(group.attemptTimeoutMs, group.deadline - startedAt);
    const { batch } = group;
    // An earlier attempt may still get the response while this one is in flight.
    const isCurrent = (): boolean => this.#groups.has(group) && group.batch === batch;
    const receive = (response: BatchResponse): void => {
      this.#latencyMs = Math.max(this.#clock.now() - startedAt, 0.8 * this.#latencyMs);
      if (!isCurrent()) return;
      group.isSending = false;
      group.retryTimer?.cancel();
      this.#waiting.delete(group);
      this.#receive(group, response);
    };
    group.isSending = true;
    try {
      const sent = group.lostAttempts > 0 ? { ...batch, isSuspect: true } : batch;
      if (this.#isReadOnly) receive(await this.#send(sent, timeoutMs));
      else
        await this.#limitWait(
          this.#send(sent, group.deadline - startedAt).then(receive),
          timeoutMs,
        );
    } catch (error) {
      if (!isCurrent()) return;
      group.isSending = false;
      const delayMs = group.retries.recordFailure(error);
      if (!group.retries.mayHaveRun && isStoreError(error, "OCTOPII_TOO_LARGE"))
        return this.#rejectFirst(group, error);
      if (delayMs === null) return this.#end(group, toStoreError(error, this.#getOutcome(group)));
      if (Object(error).outcome !== "failed") group.lostAttempts++;
      // A query that got no response twice may be crashing the nodes that run it. Unlike commands,
      // queries leave no record from which nodes could detect that, so stop retrying here.
      if (this.#isReadOnly && group.lostAttempts > 1)
        return this.#end(group, createLostError(error));
      if (this.#isReadOnly && group.lostAttempts > 0) group.attemptTimeoutMs = Infinity;
      if (this.#clock.now() - startedAt >= 0.75 * timeoutMs) group.attemptTimeoutMs *= 2;
      this.#retry(group, delayMs);
    }
  }

  /**
   * Rejects if an attempt takes longer than `timeoutMs`, so that the batch is sent again. It does
   * not cancel the attempt, because a leader that is only slow responds to that one first.
   */
  #limitWait(attempt: Promise<void>, timeoutMs: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const timer = this.#scheduler.setTimer(timeoutMs, () => {
        const message = `There was no response within ${Math.round(timeoutMs)} ms.`;
        reject(new StoreError("OCTOPII_TIMEOUT", message, { outcome: "unknown" }));
      });
      void attempt.then(resolve, reject).then(() => timer.cancel());
    });
  }

  #rejectFirst(group: Group, error: unknown): void {
    const first = group.calls.shift();
    first?.stopListening?.();
    first?.reject(error);
    group.batch = null;
    this.#enqueue(group);
  }

  #retry(group: Group, delayMs: number): void {
    // If no attempt can have run, the retry needs no deduplication. Create a new batch then, with
    // the current time and without the calls that were aborted meanwhile.
    if (!group.retries.mayHaveRun) group.batch = null;
    if (!group.retries.mayHaveRun && this.#clock.now() + delayMs > group.lastRetryAt) return;
    group.retryTimer = this.#scheduler.setTimer(delayMs, () => this.#enqueue(group));
  }

  #createBatch(group: Group, now: number): Batch {
    group.calls = group.calls.filter(({ signal }) => !signal?.aborted);
    return {
      id: this.#idPrefix + (this.#sequence++).toString(36),
      time: Math.ceil(now + this.#timeOffset),
      calls: group.calls.map(({ call }) => call),
    };
  }

  #receive(group: Group, response: BatchResponse): void {
    const { time, results } = response;
    if (this.#isReadOnly) {
      const bytes = results === null ? this.#maxSendingBytes : getResponseSize(response);
      this.#responseBytes = Math.max(bytes, this.#responseBytes >> 1);
      if (results === null) return this.#enqueue(group);
    }
    const now = this.#clock.now();
    this.#timeOffset = time - now;
    if (results === null) {
      if (group.retries.mayHaveRun) this.#end(group, createExpiredError(group.retries.lastError));
      else this.#retry(group, correctedTimeDelayMs);
      return;
    }
    this.#backlog.record(results.length, this.#pendingCalls, response.isOverloaded === true, now);
    const answered = group.calls.splice(0, results.length);
    const isComplete = group.calls.length === 0;
    let backlog: unknown;
    for (const [index, pending] of answered.entries()) {
      if (response.position) pending.onPosition?.(response.position);
      const error = settle(pending, results[index]);
      if (error === undefined) continue;
      backlog = error;
      group.calls.push(pending);
    }
    this.#pendingCalls -= group.count - group.calls.length;
    group.count = group.calls.length;
    const bytes = group.calls.reduce((sum, { call }) => sum + getCallSize(call), 0);
    this.#pendingBytes -= group.bytes - bytes;
    group.bytes = bytes;
    group.batch = null;
    if (group.calls.length === 0) return this.#end(group, null);
    group.retries = new RetryState(true);
    group.retries.lastError = backlog;
    if (!isComplete) return this.#enqueue(group);
    this.#retry(group, group.backlogDelayMs);
    group.backlogDelayMs = Math.min(2 * group.backlogDelayMs, maxBacklogDelayMs);
  }

  #timeOut(group: Group, timeoutMs: number): void {
    if (this.#open.get(timeoutMs) === group) this.#open.delete(timeoutMs);
    const { lastError: cause } = group.retries;
    const outcome = this.#getOutcome(group);
    const why = cause === undefined ? "" : ` The last attempt failed: ${getErrorMessage(cause)}`;
    const remedy = outcome === "failed" ? "Nothing was changed." : mayHaveRunRemedy;
    const message = `The call did not finish within ${timeoutMs} ms. ${remedy}${why}`;
    this.#end(group, new StoreError("OCTOPII_TIMEOUT", message, { outcome, cause }));
  }

  #getOutcome({ isSending, retries }: Group): Outcome {
    if (this.#isReadOnly) return "failed";
    return isSending ? "unknown" : retries.outcome;
  }

  /** Rejects the calls that are left with `error`. */
  #end(group: Group, error: unknown): void {
    this.#waiting.delete(group);
    if (!this.#groups.delete(group)) return;
    this.#work.end();
    this.#pendingCalls -= group.count;
    this.#pendingBytes -= group.bytes;
    group.timer?.cancel();
    group.retryTimer?.cancel();
    for (const { reject, stopListening } of group.calls) {
      stopListening?.();
      reject(error);
    }
  }
}

/** Settles a call, or returns its error if it must wait and be sent again. */
function settle({ resolve, reject, stopListening }: PendingCall, result: Result): unknown {
  try {
    if (isFailure(result)) {
      const error = decodeError(result[0]);
      if (mustWait(error)) return error;
      reject(isStoreRejection(error) ? error : toStoreError(error, "failed"));
    } else resolve(unpack(result));
  } catch (error) {
    // The call ran, but its result cannot be decoded.
    reject(toStoreError(error, "unknown"));
  }
  stopListening?.();
  return undefined;
}

const mayHaveRunRemedy =
  "The command may have been applied. Read the state, or use an idempotencyKey to retry safely.";

const createExpiredError = (cause: unknown): StoreError =>
  new StoreError(
    "OCTOPII_TIMEOUT",
    `The retry arrived after the record of the request may have expired. ${mayHaveRunRemedy}`,
    { outcome: "unknown", cause },
  );

const createLostError = (cause: unknown): StoreError =>
  new StoreError(
    "OCTOPII_UNAVAILABLE",
    `Two attempts had no response, so the query is not sent again: it may end or block the nodes that run it. Check their logs. The last attempt failed: ${getErrorMessage(cause)}`,
    { cause },
  );

const createOverloadError = (backlogMs: number): StoreError =>
  new StoreError(
    "OCTOPII_BUSY",
    `The node is overloaded, and this caller's earlier calls need ${Math.round(backlogMs)} ms more. Nothing was changed. Retry later, or send fewer calls at once. The node's alarm "overloaded" names the cause.`,
  );

const createClosedError = (outcome: Outcome): StoreError =>
  new StoreError("OCTOPII_CLOSED", "The node or client is closed.", { outcome });
