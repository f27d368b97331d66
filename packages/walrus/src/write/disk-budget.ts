import { getErrorMessage, onAbort, toAbortError } from "@octopii/common";
import type { Timer } from "@octopii/interfaces";
import { WalrusError } from "../errors.ts";
import type { LogContext } from "../log-context.ts";
import type { Settle } from "./group.ts";

/** Other programs free space without notice, so a waiting call polls the volume this often. */
const pollIntervalMs = 1_000;

export interface DiskBudgetDependencies extends LogContext {
  /** Starts reclaiming if there is space to gain, taking the first waiting call into account. */
  readonly reclaim: () => void;
  readonly isReclaiming: () => boolean;
  /** Called when an append lacks space and the previous one did not. */
  readonly onFull: () => void;
  /** Whether consumed entries are being dropped. `admitWaiters()` is called afterwards. */
  readonly isReleasing: () => boolean;
}

/** A call that waits for disk space. */
interface WaitingCall {
  readonly bytes: number;
  readonly topics: readonly string[];
  /** How many measurements of the free space had started before the call. */
  readonly earlierMeasurements?: number;
  readonly signal: AbortSignal | undefined;
  readonly unsubscribe?: (() => void) | undefined;
  /** Admits the call. Throws if it is no longer valid. */
  readonly admit: () => void;
  readonly reject: (reason: unknown) => void;
}

/** Enforces the limit on disk space, and queues the calls that wait for space in FIFO order. */
export class DiskBudget {
  readonly #context: DiskBudgetDependencies;
  readonly #waiting = new Set<WaitingCall>();
  /** The topics with an append that was refused as `BUSY` since a call last stopped waiting. */
  readonly #refusedTopics = new Set<string>();
  #waitingBytes = 0;
  #lacksSpace = false;
  #startedMeasurements = 0;
  #finishedMeasurements = 0;
  #pollTimer: Timer | null = null;

  constructor(context: DiskBudgetDependencies) {
    this.#context = context;
  }

  /** Whether the last append lacked space. Each cursor read then tries to drop consumed entries. */
  get lacksSpace(): boolean {
    return this.#lacksSpace;
  }

  /** The bytes of the calls that wait for space. */
  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  /** How many bytes must be freed for the first waiting call. 0 if none is waiting. */
  get lackingBytes(): number {
    if (this.#waiting.size === 0) return 0;
    const [first] = this.#waiting;
    return Math.max(
      0,
      this.#usedBytes +
        (first?.bytes ?? 0) -
        (this.#context.limits.maxBytes ?? Number.POSITIVE_INFINITY),
    );
  }

  /**
   * Whether a log with `whenFull: "evict"` is more than a segment over its limit. `Reclaimer`
   * may free an old segment by copying its live entries to the end of the log. That adds bytes
   * before it frees any, so this far over the limit it evicts them instead.
   */
  get isFarOverLimit(): boolean {
    return this.excessBytes > this.#context.config.segmentBytes;
  }

  /** How far a log with `whenFull: "evict"` is over its limit. Not above 0 for any other log. */
  get excessBytes(): number {
    const { config, state } = this.#context;
    if (config.maxDiskBytes === null || config.whenFull !== "evict") return 0;
    return state.segments.bytes - config.maxDiskBytes;
  }

  /** Whether a call can be admitted now: it fits, and no earlier call is waiting. */
  admits(bytes: number): boolean {
    const { config, limits } = this.#context;
    if (limits.maxBytes === null || config.whenFull === "evict") return true;
    return this.#waiting.size === 0 && this.#fits(bytes);
  }

  /** Starts to update a limit that follows the free space, unless that is in progress. */
  measure(): void {
    if (this.#startedMeasurements > this.#finishedMeasurements) return;
    this.#startedMeasurements += 1;
    void this.#context.limits.measure().then(() => {
      this.#finishedMeasurements += 1;
      this.admitWaiters();
    });
  }

  /**
   * Queues a call until there is space for it.
   * @param admit - admits the call and passes its result to `settle`.
   */
  wait<T>(
    bytes: number,
    topics: readonly string[],
    signal: AbortSignal | undefined,
    admit: (settle: Settle) => unknown,
  ): Promise<T> {
    const { maxQueuedBytes } = this.#context.config;
    // A short entry must not follow a refused long one, or a burst would be stored with gaps.
    const followsRefusal = topics.some((topic) => this.#refusedTopics.has(topic));
    if (followsRefusal || this.#waitingBytes + bytes > maxQueuedBytes) {
      for (const topic of topics) this.#refusedTopics.add(topic);
      const message = `${this.#waitingBytes} bytes are already waiting for space and maxQueuedBytes is ${maxQueuedBytes}. Wait for some appends to finish and retry, or raise the limit.`;
      throw new WalrusError("OCTOPII_WALRUS_BUSY", message, {
        outcome: "failed",
        details: { waitingBytes: this.#waitingBytes },
      });
    }
    return new Promise<T>((resolve, reject) => {
      const unsubscribe = signal && onAbort(signal, () => this.#abortWaiters(signal));
      this.#waiting.add({
        bytes,
        topics,
        earlierMeasurements: this.#startedMeasurements,
        signal,
        unsubscribe,
        admit: () => admit(resolve as Settle),
        reject,
      });
      this.#waitingBytes += bytes;
      this.admitWaiters();
    });
  }

  /**
   * Resolves when all currently waiting calls are admitted or rejected. Null if none is waiting.
   */
  waitForQueued(): Promise<void> | null {
    if (this.#waiting.size === 0) return null;
    return new Promise((resolve) => {
      // Queue an empty call as a marker. It needs no space, so it settles after those ahead of it.
      const reject = (): void => resolve();
      this.#waiting.add({ bytes: 0, topics: [], signal: undefined, admit: resolve, reject });
    });
  }

  /**
   * Admits the waiting calls that now fit, in order, and rejects those that never will.
   * @param failure - the error that stopped reclaiming. Calls that do not fit are rejected with it
   *   instead of waiting on.
   */
  admitWaiters(failure: unknown = null): void {
    if (this.#waiting.size === 0) return;
    const { checkOpen, config, wakeWriter, queue } = this.#context;
    for (const call of this.#waiting) {
      try {
        checkOpen();
        // The signal may have aborted although our listener has not run yet, because an earlier
        // listener has called into the log. Check it, so that no aborted call is written.
        if (call.signal?.aborted) throw toAbortError(call.signal.reason);
        if (call.bytes === 0 || this.#fits(call.bytes)) {
          // Admission would fail with `BUSY`. Keep waiting, since each completed write calls this
          // method.
          if (queue.callersBytes + call.bytes > config.maxQueuedBytes) break;
          call.admit();
        } else if (failure === null && this.#needsMeasurement(call)) {
          this.measure();
          break;
        } else if (failure === null && this.#mayFit(call.bytes)) break;
        else throw this.#fullError(call.bytes, failure);
      } catch (error) {
        call.reject(error);
      }
      this.#remove(call);
    }
    this.#pollWhileWaiting();
    wakeWriter();
  }

  /** A shortage may have passed, so only a measurement that started after a call can reject it. */
  #needsMeasurement({ earlierMeasurements = 0 }: WaitingCall): boolean {
    return this.#context.limits.isDerived && this.#finishedMeasurements <= earlierMeasurements;
  }

  #pollWhileWaiting(): void {
    const { limits, scheduler } = this.#context;
    if (!limits.isDerived || this.#waiting.size === 0) return;
    this.#pollTimer ??= scheduler.setTimer(pollIntervalMs, () => {
      this.#pollTimer = null;
      this.measure();
    });
  }

  /**
   * Removes all calls that share the signal before admitting others, so that no aborted call is
   * admitted.
   */
  #abortWaiters(signal: AbortSignal): void {
    for (const call of this.#waiting) {
      if (call.signal !== signal) continue;
      call.reject(toAbortError(signal.reason));
      this.#remove(call);
    }
    this.admitWaiters();
  }

  /**
   * Rejects the waiting calls that use a topic which is being deleted. The deletion cannot wait
   * behind them, because they may need its space. Admitted after it, they would recreate the topic,
   * or put old entries and truncations into a new one. Its write admits the remaining calls.
   */
  rejectWaiters(topic: string): void {
    for (const call of this.#waiting) {
      if (!call.topics.includes(topic)) continue;
      const message = `Topic "${topic}" was deleted while this call waited for space, so nothing was written. Repeat the call only to write to a new topic with that name.`;
      // `TRUNCATED` always reports the topic's first index. A new topic of this name starts at 1.
      const extras = { outcome: "failed", details: { topic, first: 1 } } as const;
      call.reject(new WalrusError("OCTOPII_WALRUS_TRUNCATED", message, extras));
      this.#remove(call);
    }
  }

  #remove(call: WaitingCall): void {
    call.unsubscribe?.();
    this.#waiting.delete(call);
    this.#waitingBytes -= call.bytes;
    this.#refusedTopics.clear();
    if (this.#waiting.size > 0) return;
    this.#pollTimer?.cancel();
    this.#pollTimer = null;
  }

  get #usedBytes(): number {
    return this.#context.state.segments.bytes + this.#context.queue.queuedBytes;
  }

  #fits(bytes: number): boolean {
    const hadSpace = !this.#lacksSpace;
    this.#lacksSpace =
      this.#usedBytes + bytes > (this.#context.limits.maxBytes ?? Number.POSITIVE_INFINITY);
    if (hadSpace && this.#lacksSpace) this.#context.onFull();
    return !this.#lacksSpace;
  }

  /** Whether a call that does not fit now may fit later. */
  #mayFit(bytes: number): boolean {
    const { config, isReclaiming, isReleasing, limits, queue, reclaim, state } = this.#context;
    if (bytes > (limits.maxBytes ?? 0)) return false;
    reclaim();
    if (isReclaiming() || isReleasing()) return true;
    if (config.whenFull !== "wait") return false;
    // `liveBytes` does not reflect the queued writes yet, so decide once they have completed.
    if (queue.queuedBytes > 0) return true;
    // Truncation cannot help if nothing is live. A call that needs more than half the limit may
    // never fit while any entry remains, and would block all later calls.
    return bytes <= (limits.maxBytes ?? 0) / 2 && state.segments.liveBytes > 0;
  }

  #fullError(bytes: number, failure: unknown): WalrusError {
    const usedBytes = this.#usedBytes;
    const { isDerived, maxBytes } = this.#context.limits;
    const limit = isDerived
      ? `the free space of its volume allows ${maxBytes}`
      : `maxDiskBytes is ${maxBytes}`;
    const fact = `No space for ${bytes} bytes: the log uses ${usedBytes} and ${limit}`;
    const extras = { outcome: "failed", details: { usedBytes } } as const;
    if (failure === null) {
      const remedy = isDerived
        ? "Consume entries, free disk space, or set maxDiskBytes to choose the limit"
        : "Call truncateFront() or raise the limit";
      return new WalrusError("OCTOPII_WALRUS_FULL", `${fact}. ${remedy}.`, extras);
    }
    const why = getErrorMessage(failure);
    const message = `${fact}, and reclaiming space failed: ${why.replace(/\.$/, "")}. The next append retries.`;
    return new WalrusError("OCTOPII_WALRUS_FULL", message, { ...extras, cause: failure });
  }
}
