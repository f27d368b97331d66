import {
  getBackoffMs,
  getErrorMessage,
  objectOrEmpty,
  onAbort,
  PendingWork,
  TurnShortcut,
  toAbortError,
  toHex,
} from "@octopii/common";
import { RetryState } from "@octopii/core/internal";
import type { Clock, Outcome, Random, Scheduler, Timer } from "@octopii/interfaces";
import {
  createUnavailableError,
  isOverloadRefusal,
  isStoreError,
  mustWait,
  StoreError,
  toStoreError,
} from "../../definition/errors.ts";
import { isRejection } from "../../definition/store.ts";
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
} from "../../execution/requests/batch.ts";
import { decodeError, isRefusal } from "../../execution/requests/wire-error.ts";

/**
 * Sends a batch once, without retrying. It may reject with the outcome `failed` only if this
 * attempt did not run and never will. `TOO_LARGE` means that the first call is too large, not the
 * batch. A batch that is sent while an earlier attempt is pending should take another route.
 */
export type SendBatch = (batch: Batch, timeoutMs: number) => Promise<BatchResponse>;

/**
 * Selects a batcher's retry rules.
 *
 * `queries` change nothing, so their outcome is never `unknown`. `commands` fail with `BUSY` if the
 * leader refuses them for overload. `ownCommands`, such as keep-alives and the calls of jobs, are
 * retried instead.
 *
 * `background` commands are retried too. They are sent one batch at a time, which keeps their
 * order, and their timeouts restart whenever one of them gets its result.
 */
export type CallKind = "queries" | "commands" | "ownCommands" | "background";

const retriesRefusals = (kind: CallKind): boolean =>
  kind === "ownCommands" || kind === "background";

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

/** See {@link Batcher}. */
type GroupState = "gathering" | "waiting" | "sending" | "paused" | "late" | "excess" | "ended";

/**
 * Calls with the same timeout that were made in one turn, or while their batch waited to be sent.
 * If the response covers only some of them, the rest are sent as a new batch of the same group.
 */
interface Group {
  state: GroupState;
  calls: PendingCall[];
  /** `count` and `bytes` are the group's share of the limits on pending calls. */
  count: number;
  bytes: number;
  startedAt: number;
  readonly timeoutMs: number;
  timer: Timer;
  /** The next hedge or retry. */
  nextStep: Timer | null;
  /** The batch that retries must repeat unchanged. If null, the next attempt creates a new one. */
  batch: Batch | null;
  /** The attempts to send `batch` that are in flight. */
  attempts: number;
  /** The history of the failed attempts to send `batch`. */
  retries: RetryState;
  /** The attempts that ended without a response. The calls may have crashed or blocked a node. */
  lostAttempts: number;
  /** The next delay for calls that wait for an index, or for the deletion of expired rows. */
  backlogRetries: number;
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
/**
 * A batch of queries is full once it has this many calls and this expected response size. The node
 * then runs the next batch while the caller decodes the response, instead of waiting for it.
 */
const fullQueries = { calls: 32, responseBytes: 64 * 1024 };
/** If the leader refuses a batch's time, it is resent with a corrected time after this delay. */
const correctedTimeDelayMs = 50;
/**
 * A batch without a response is sent again after this long, about the duration of an election. A
 * node that loses power closes no connections, so the call would wait for its whole deadline.
 */
const hedgeDelayMs = 2_000;
/** A failed attempt is replaced after this long if another one is still in flight. */
const replacementDelayMs = 250;
/**
 * A call beyond the limits on pending calls rejects after this delay. If it rejected at once, a
 * loop that retries it would never yield to the I/O that completes the pending calls.
 */
const excessDelayMs = 50;
/** The delay of a waiting call doubles, to leave the leader time for the work that it waits for. */
const firstBacklogDelayMs = 250;
const maxBacklogDelayMs = 2_000;
const maxRetryMarginMs = 250;

/**
 * Sends the calls of each event-loop turn in batches, and retries a batch until its deadline. This
 * is the only retry loop of a store call, because only the origin knows all earlier attempts.
 *
 * The calls travel in groups. A group has one of these states, which only `#enter` changes:
 * - `gathering`: it accepts the calls of this turn, and then becomes `waiting`.
 * - `waiting`: it needs room among the batches in flight, and then becomes `sending` or `late`.
 * - `sending`: it has attempts in flight. A response, or the last failure, makes it `paused`.
 * - `paused`: if it has calls to send again, it becomes `waiting`, at once or after a delay.
 * - `late`: it is too close to its deadline for a new batch, and waits to time out.
 * - `excess`: it has the calls beyond the limits on pending calls, and waits to reject them.
 * - `ended`: its calls have settled. A timeout or `close()` leads here from every state.
 *
 * The commands of an attempt without a response may have run. The leader recognizes a retry by the
 * batch's ID and time (see `runBatch`), so from then on the batch is repeated unchanged, and an
 * error has the outcome `unknown`. Commands move to a new batch only if they are known to have had
 * no effect: every attempt failed, or a response shows that they did not run.
 *
 * A slow batch is also sent again while its first attempt is pending, which is called a hedge. A
 * hedge, or a retry after a lost attempt, is marked `isSuspect`, because one of its calls may have
 * crashed or blocked a node.
 */
export class Batcher {
  readonly #send: SendBatch;
  readonly #kind: CallKind;
  readonly #maxBytes: number;
  readonly #maxSendingBytes: number;
  readonly #clock: Clock;
  readonly #scheduler: Scheduler;
  readonly #idPrefix: string;
  readonly #shortcut: TurnShortcut;
  /** The groups that still accept calls, by timeout. */
  readonly #open = new Map<number, Group>();
  /** The groups that have not ended, and then those in each state, all in order of entry. */
  readonly #groups = new Set<Group>();
  readonly #gathering = new Set<Group>();
  readonly #waiting = new Set<Group>();
  /** The values are the groups' shares of `#sendingBytes`. */
  readonly #sending = new Map<Group, number>();
  readonly #work = new PendingWork();
  #excess: Group | null = null;
  #sequence = 0;
  #pendingCalls = 0;
  #pendingBytes = 0;
  #sendingBytes = 0;
  /** The expected size of a response to queries: the last size, or half the previous estimate. */
  #responseBytes = 0;
  /** The mean size of the results in the last response to queries. */
  #resultBytes = 0;
  /** The leader's log time minus the local monotonic clock, as of the last response. */
  #timeOffset: number;
  /** When a response last arrived for the oldest batch of queries in flight. */
  #respondedAt = -Infinity;
  /** When a background command last got its result. */
  #progressedAt = -Infinity;
  #isClosed = false;

  /**
   * @param frameBytes - The size of the largest batch. An RPC connection queues four of them.
   * @param idPrefix - Starts the ID of each batch. No other batcher may have the same one.
   */
  constructor(
    send: SendBatch,
    kind: CallKind,
    frameBytes: number,
    { clock, scheduler, random }: BatcherDependencies,
    idPrefix: string = toHex(random.bytes(12)),
  ) {
    this.#send = send;
    this.#kind = kind;
    this.#maxBytes = Math.min(maxBatchBytes, frameBytes);
    this.#maxSendingBytes = Math.min(maxSendingBytes, frameBytes);
    this.#clock = clock;
    this.#scheduler = scheduler;
    this.#shortcut = new TurnShortcut({ clock, scheduler }, () => {
      for (const group of [...this.#gathering]) this.#stopGathering(group);
    });
    this.#idPrefix = idPrefix;
    this.#timeOffset = clock.wallTime() - clock.now();
  }

  /** @throws {StoreError} `CLOSED`, synchronously. */
  add(
    call: Call,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    onPosition?: OnPosition,
  ): Promise<unknown> {
    if (this.#isClosed) throw createClosedError("failed");
    const isFull = this.#pendingCalls >= maxPendingCalls || this.#pendingBytes >= maxPendingBytes;
    const group = isFull ? this.#getExcess() : this.#reserve(getCallSize(call), timeoutMs);
    return new Promise((resolve, reject) => {
      const stopListening = signal && onAbort(signal, (reason) => reject(toAbortError(reason)));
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
    this.#waiting.clear();
    for (const group of this.#groups) this.#end(group, createClosedError(this.#getOutcome(group)));
  }

  #getExcess(): Group {
    this.#excess ??= this.#createGroup("excess", excessDelayMs, (group) => {
      this.#excess = null;
      const message = `The caller has reached its limit of ${maxPendingCalls} pending calls or ${maxPendingBytes} bytes. Wait for some of them, then retry.`;
      this.#end(group, new StoreError("OCTOPII_BUSY", message));
    });
    return this.#excess;
  }

  /** Counts a call as pending, and returns its group. */
  #reserve(bytes: number, timeoutMs: number): Group {
    const open = this.#open.get(timeoutMs);
    const group = open && this.#hasRoom(open, bytes) ? open : this.#openGroup(timeoutMs);
    group.bytes += bytes;
    this.#pendingBytes += bytes;
    this.#pendingCalls++;
    group.count++;
    return group;
  }

  /**
   * Whether a call may join a group. A group that waits to be sent still accepts calls. Otherwise
   * small batches would pile up here, where the leader cannot see the overload and refuse them. A
   * call shares its group's deadline, so it joins only during the first 1 % of the timeout.
   */
  #hasRoom(group: Group, bytes: number): boolean {
    if (group.count >= maxBatchCalls || group.bytes + bytes > this.#maxBytes) return false;
    const { calls, responseBytes } = fullQueries;
    if (group.count >= calls && group.count * this.#resultBytes >= responseBytes) return false;
    return group.state === "gathering" || this.#getAgeMs(group) < group.timeoutMs / 100;
  }

  #openGroup(timeoutMs: number): Group {
    const group = this.#createGroup("gathering", timeoutMs, () => this.#timeOut(group));
    // Background commands must run in order. With the timeouts A, B, A, the third call would join
    // the first one's group and overtake the second, so close the earlier groups.
    if (this.#kind === "background") this.#open.clear();
    this.#open.set(timeoutMs, group);
    this.#gathering.add(group);
    this.#scheduler.nextTurn(() => this.#stopGathering(group));
    // Only one background batch is in flight, so an early one would delay the turn's other calls.
    if (this.#kind !== "background") this.#shortcut.request();
    return group;
  }

  #stopGathering(group: Group): void {
    if (group.state === "gathering") this.#enter(group, "waiting");
  }

  #createGroup(state: GroupState, timeoutMs: number, onTimeout: (group: Group) => void): Group {
    const group: Group = {
      state,
      calls: [],
      count: 0,
      bytes: 0,
      startedAt: this.#clock.now(),
      timeoutMs,
      timer: this.#scheduler.setTimer(timeoutMs, () => onTimeout(group)),
      nextStep: null,
      batch: null,
      attempts: 0,
      retries: new RetryState(true),
      lostAttempts: 0,
      backlogRetries: 0,
    };
    this.#groups.add(group);
    this.#work.begin();
    return group;
  }

  /** Changes a group's state, cancels its next step, and sends the groups that now have room. */
  #enter(group: Group, state: Exclude<GroupState, "gathering" | "excess">): void {
    const previous = group.state;
    if (previous === "ended") return;
    group.state = state;
    group.nextStep?.cancel();
    if (previous === "gathering") this.#gathering.delete(group);
    else if (previous === "waiting") this.#waiting.delete(group);
    else if (previous === "sending") {
      this.#sendingBytes -= this.#sending.get(group) as number;
      this.#sending.delete(group);
    }
    if (state === "waiting") this.#waiting.add(group);
    else if (this.#open.get(group.timeoutMs) === group) this.#open.delete(group.timeoutMs);
    if (state === "waiting" || previous === "sending") this.#sendWaiting();
  }

  #getSendable(): Iterable<Group> {
    if (this.#kind !== "background") return this.#waiting;
    const [oldest] = this.#groups;
    return oldest !== undefined && this.#waiting.has(oldest) ? [oldest] : [];
  }

  #sendWaiting(): void {
    for (const group of this.#getSendable()) {
      // Cap the estimate at half the limit, so that two batches can be in flight even with large
      // responses. The node then prepares one response while the caller processes the other.
      const bytes = Math.max(group.bytes, Math.min(this.#responseBytes, this.#maxSendingBytes / 2));
      const { size } = this.#sending;
      const exceedsBytes = size > 0 && this.#sendingBytes + bytes > this.#maxSendingBytes;
      if (size >= maxSendingBatches || exceedsBytes) return;
      if (group.batch === null && this.#getAgeMs(group) >= getLastSendMs(group))
        this.#enter(group, "late");
      else this.#startSending(group, bytes);
    }
  }

  #startSending(group: Group, bytes: number): void {
    group.batch ??= this.#createBatch(group);
    if (group.calls.length === 0) return this.#end(group, null);
    this.#sending.set(group, bytes);
    this.#sendingBytes += bytes;
    this.#enter(group, "sending");
    void this.#attempt(group);
  }

  #schedule(group: Group, delayMs: number, step: () => void): void {
    group.nextStep?.cancel();
    group.nextStep = this.#scheduler.setTimer(delayMs, step);
  }

  async #attempt(group: Group): Promise<void> {
    const { batch } = group;
    const leftMs = group.timeoutMs - this.#getAgeMs(group);
    if (batch === null || leftMs <= 0) return;
    const isSuspect = group.attempts + group.lostAttempts > 0;
    this.#schedule(group, getBackoffMs(group.attempts++, hedgeDelayMs), () => this.#hedge(group));
    let handle: () => void;
    try {
      const response = await this.#send(isSuspect ? { ...batch, isSuspect } : batch, leftMs);
      handle = () => this.#receive(group, response, isSuspect);
    } catch (error) {
      handle = () => this.#fail(group, error);
    }
    // Another attempt may already have received a response.
    if (group.state !== "sending" || group.batch !== batch) return;
    group.attempts--;
    handle();
  }

  /** Makes another attempt without cancelling those in flight, whose node may only be slow. */
  #hedge(group: Group): void {
    if (this.#kind === "queries") {
      // Another node would run the queries again, and they may be what crashes the nodes. So make
      // two attempts at most, and the second only once earlier queries get no responses either.
      if (group.attempts + group.lostAttempts > 1) return;
      const delayMs = this.#respondedAt + hedgeDelayMs - this.#clock.now();
      if (delayMs > 0) return this.#schedule(group, delayMs, () => this.#hedge(group));
    }
    void this.#attempt(group);
  }

  #fail(group: Group, error: unknown): void {
    const delayMs = group.retries.recordFailure(error);
    if (objectOrEmpty(error).outcome !== "failed") group.lostAttempts++;
    // An attempt that is in flight may still run, so this error cannot decide the outcome.
    if (group.attempts > 0)
      return this.#schedule(group, replacementDelayMs, () => this.#hedge(group));
    this.#enter(group, "paused");
    const outcome = this.#getOutcome(group);
    if (!group.retries.mayHaveRun && isStoreError(error, "OCTOPII_TOO_LARGE"))
      return this.#rejectFirst(group, error);
    if (delayMs === null) return this.#end(group, toStoreError(error, outcome));
    if (this.#kind === "queries" && group.lostAttempts > 1)
      return this.#end(group, createLostError(error));
    // Pass a refusal for overload on without a delay. The leader refuses a batch only after it has
    // waited there, so an application that retries at once cannot spin.
    if (outcome === "failed" && isOverloadRefusal(error) && !retriesRefusals(this.#kind))
      return this.#end(group, error);
    this.#retry(group, delayMs);
  }

  #rejectFirst(group: Group, error: unknown): void {
    const first = group.calls.shift();
    first?.stopListening?.();
    first?.reject(error);
    group.batch = null;
    this.#enter(group, "waiting");
  }

  #retry(group: Group, delayMs: number): void {
    // If no attempt can have run, the retry needs no deduplication. Create a new batch then, with
    // the current time and without the calls that were aborted meanwhile.
    if (!group.retries.mayHaveRun) group.batch = null;
    this.#schedule(group, delayMs, () => this.#enter(group, "waiting"));
  }

  #createBatch(group: Group): Batch {
    group.calls = group.calls.filter(({ signal }) => !signal?.aborted);
    return {
      id: this.#idPrefix + (this.#sequence++).toString(36),
      time: Math.ceil(this.#clock.now() + this.#timeOffset),
      calls: group.calls.map(({ call }) => call),
    };
  }

  #receive(group: Group, response: BatchResponse, wasSuspect: boolean): void {
    const { time, results } = response;
    if (this.#kind === "queries") {
      const bytes = results === null ? this.#maxSendingBytes : getResponseSize(response);
      this.#responseBytes = Math.max(bytes, this.#responseBytes >> 1);
      if (results !== null) this.#resultBytes = bytes / results.length;
      const [oldest] = this.#sending.keys();
      if (group === oldest) this.#respondedAt = this.#clock.now();
    }
    this.#timeOffset = time - this.#clock.now();
    // Null results mean that this attempt ran nothing. Another one in flight may still run, and a
    // new batch would then repeat its commands, so wait for it.
    if (results === null && group.attempts > 0) return;
    this.#enter(group, "paused");
    if (results === null) {
      if (this.#kind === "queries") return this.#enter(group, "waiting");
      // The leader cannot detect duplicates at the batch's time. A corrected time makes it a new
      // batch, which is safe only if no earlier attempt can have run.
      if (group.retries.mayHaveRun) this.#end(group, createExpiredError(group.retries.lastError));
      else this.#retry(group, correctedTimeDelayMs);
      return;
    }
    // After a response to a retry, the remaining calls stay suspect: one may have crashed a node.
    group.lostAttempts = wasSuspect ? 1 : 0;
    group.attempts = 0;
    const last = results.length - 1;
    const answeredCount = isRefusal(results[last]) ? group.calls.length : last + 1;
    const answered = group.calls.splice(0, answeredCount);
    const isComplete = group.calls.length === 0;
    let backlog: unknown;
    for (const [index, pending] of answered.entries()) {
      if (response.position) pending.onPosition?.(response.position);
      const error = settle(pending, results[Math.min(index, last)], this.#kind);
      if (error === undefined) continue;
      backlog = error;
      group.calls.push(pending);
    }
    if (this.#kind === "background" && group.calls.length < group.count)
      this.#progressedAt = this.#clock.now();
    this.#pendingCalls -= group.count - group.calls.length;
    group.count = group.calls.length;
    const bytes = group.calls.reduce((sum, { call }) => sum + getCallSize(call), 0);
    this.#pendingBytes -= group.bytes - bytes;
    group.bytes = bytes;
    group.batch = null;
    if (group.calls.length === 0) return this.#end(group, null);
    group.retries = new RetryState(true);
    group.retries.lastError = backlog;
    if (!isComplete) return this.#enter(group, "waiting");
    const delayMs = getBackoffMs(group.backlogRetries++, firstBacklogDelayMs, maxBacklogDelayMs);
    this.#retry(group, delayMs);
  }

  #timeOut(group: Group): void {
    if (this.#progressedAt > group.startedAt) {
      group.startedAt = this.#progressedAt;
      const leftMs = Math.max(0, group.timeoutMs - this.#getAgeMs(group));
      group.timer = this.#scheduler.setTimer(leftMs, () => this.#timeOut(group));
      return;
    }
    const { lastError: cause } = group.retries;
    const outcome = this.#getOutcome(group);
    const why = cause === undefined ? "" : ` The last attempt failed: ${getErrorMessage(cause)}`;
    const remedy = outcome === "failed" ? "Nothing was changed." : mayHaveRunRemedy;
    const message = `The call did not finish within ${group.timeoutMs} ms. ${remedy}${why}`;
    this.#end(group, new StoreError("OCTOPII_TIMEOUT", message, { outcome, cause }));
  }

  #getOutcome({ attempts, retries }: Group): Outcome {
    if (this.#kind === "queries") return "failed";
    return attempts > 0 ? "unknown" : retries.outcome;
  }

  #getAgeMs({ startedAt }: Group): number {
    return this.#clock.now() - Math.max(startedAt, this.#progressedAt);
  }

  /** Rejects the calls that are left with `error`. */
  #end(group: Group, error: unknown): void {
    if (!this.#groups.delete(group)) return;
    this.#work.end();
    this.#pendingCalls -= group.count;
    this.#pendingBytes -= group.bytes;
    group.timer.cancel();
    // Only the oldest background group may be sent. If it ends between two attempts, it is not
    // `sending`, so `#enter` would not start the next one.
    if (this.#kind === "background") this.#scheduler.nextTurn(() => this.#sendWaiting());
    this.#enter(group, "ended");
    for (const { reject, stopListening } of group.calls) {
      stopListening?.();
      reject(error);
    }
  }
}

/**
 * Returns the age after which a group sends no new batch. The batch could be in flight at the
 * deadline, and the caller would get the outcome `unknown` instead of `failed`.
 */
const getLastSendMs = ({ timeoutMs }: Group): number =>
  Math.max(0.9 * timeoutMs, timeoutMs - maxRetryMarginMs);

/** Settles a call, or returns its error if it must wait and be sent again. */
function settle(
  { resolve, reject, stopListening }: PendingCall,
  result: Result,
  kind: CallKind,
): unknown {
  try {
    if (isFailure(result)) {
      const error = decodeError(result[0]);
      if (mustWait(error) || (retriesRefusals(kind) && isOverloadRefusal(error))) return error;
      reject(isRejection(error) ? error : toStoreError(error, "failed"));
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
  createUnavailableError(
    `Two attempts had no response, so the query is not sent again: it may end or block the nodes that run it. Check their logs. The last attempt failed: ${getErrorMessage(cause)}`,
    { cause },
  );

const createClosedError = (outcome: Outcome): StoreError =>
  new StoreError("OCTOPII_CLOSED", "The node or client is closed.", { outcome });
