import type { Transaction } from "../execution/executor/transaction.ts";
import type { Admission, Waiter } from "../execution/requests/admission.ts";
import { type Batch, type BatchResponse, getFlow } from "../execution/requests/batch.ts";
import type { ObservableResponse } from "../execution/requests/join-duplicates.ts";
import type { BatchSlice } from "../execution/requests/run-batch.ts";
import { encodeError } from "../execution/requests/wire-error.ts";
import type { StoreParts } from "../schema/store-parts.ts";

/** Calls `runBatch`. */
export type RunSlice = (tx: Transaction, isResumed: boolean) => BatchSlice;

/**
 * A batch of commands in its caller's queue (its flow) on the leader. A long batch would delay
 * heartbeats and other callers, so it runs in slices. Each is a transaction that adds results to
 * the batch's record (see `runBatch`), and queues the next slice at the front of the flow.
 *
 * The caller sends the calls that a response leaves out in a new batch. If a later slice ran them
 * too, they would run twice. So no slice may add results once any attempt has responded: this class
 * responds only when all slices have settled, a retry on this leader shares that response through
 * `joinDuplicates`, and a repeated slice never extends an existing record.
 */
export class QueuedBatch implements Waiter, ObservableResponse<BatchResponse> {
  readonly flow: string;
  readonly queuedAt: number;
  readonly timeoutMs: number;
  calls: number;
  readonly response: Promise<BatchResponse>;
  readonly #parts: StoreParts;
  readonly #admission: Admission;
  readonly #length: number;
  /** Null once no further call may run. That also frees the inputs of a refused batch. */
  #run: RunSlice | null;
  #resolve!: (response: BatchResponse) => void;
  #reject!: (error: unknown) => void;
  #hasStarted = false;
  #hasResponded = false;
  #onResponse: (() => void) | undefined;
  #unsettledSlices = 0;
  /** The response of the last slice that was applied. */
  #applied: BatchResponse | null = null;
  #error: unknown;
  #refusal: unknown;

  constructor(
    parts: StoreParts,
    admission: Admission,
    batch: Batch,
    timeoutMs: number,
    run: RunSlice,
  ) {
    this.flow = getFlow(batch);
    this.queuedAt = parts.clock.now();
    this.timeoutMs = timeoutMs;
    this.calls = this.#length = batch.calls.length;
    this.#parts = parts;
    this.#admission = admission;
    this.#run = run;
    this.response = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    admission.add(this);
    this.#enqueueSlice(false);
  }

  /** A batch that has started responds with its results, followed by `error`. */
  refuse(error: unknown): void {
    this.#run = null;
    this.#refusal = error;
    if (this.#hasStarted) return;
    this.#reject(error);
    this.#finish();
  }

  whenSettled(listener: () => void): void {
    if (this.#hasResponded) listener();
    else this.#onResponse = listener;
  }

  /** Runs twice for a refused batch, whose slice still leaves the executor's queue later. */
  #finish(): void {
    if (!this.#hasResponded) this.#onResponse?.();
    this.#hasResponded = true;
  }

  #enqueueSlice(isResumed: boolean): void {
    const { executor, machine } = this.#parts;
    /** Set once the slice has run. The executor repeats it if its entry is discarded. */
    let repeat: RunSlice | null = null;
    const work = (tx: Transaction): BatchSlice | null => {
      if (repeat === null) {
        repeat = this.#run;
        return repeat && this.#runSlice(tx, repeat, isResumed);
      }
      // The slice's entry was discarded, so another leader may have answered a retry with the
      // record. The caller then resends the remaining calls, so do not resume them here.
      this.#stop();
      return repeat(tx, false);
    };
    const onApplied = (slice: BatchSlice | null): void => {
      // The record may expire between two slices. The earlier results are then final.
      if (slice !== null && (slice.results !== null || this.#applied === null))
        this.#applied = { time: slice.time, results: slice.results, position: machine.head };
      this.#onSettled();
    };
    const onFailed = (error: unknown): void => {
      if (!isUnknown(this.#error)) this.#error = error;
      this.#stop();
      this.#onSettled();
    };
    this.#unsettledSlices++;
    executor.enqueue(work, onApplied, onFailed, this.flow, isResumed);
  }

  #runSlice(tx: Transaction, run: RunSlice, isResumed: boolean): BatchSlice {
    this.#hasStarted = true;
    const slice = run(tx, isResumed);
    if (slice.results !== null) this.#admission.advance(this, this.#length - slice.results.length);
    if (slice.canResume) this.#enqueueSlice(true);
    else this.#stop();
    return slice;
  }

  #stop(): void {
    this.#run = null;
    this.#admission.remove(this);
  }

  #onSettled(): void {
    if (--this.#unsettledSlices > 0) return;
    // If a slice's outcome is unknown, its calls may have run. Responding with only the earlier
    // results would make the caller send them as new calls. Reject, so that it retries this batch.
    if (this.#applied === null || isUnknown(this.#error)) this.#reject(this.#error);
    else this.#resolve(this.#refuseRest(this.#applied));
    this.#finish();
  }

  /**
   * If the batch was refused for overload after it had started, appends that error to its results,
   * which fails all remaining calls. Otherwise the caller would resend them just before their
   * deadline. The error need not be recorded: a retry finds the record, and runs no further call.
   */
  #refuseRest(response: BatchResponse): BatchResponse {
    const { results } = response;
    if (this.#refusal === undefined || results === null) return response;
    return { ...response, results: [...results, [encodeError(this.#refusal)]] };
  }
}

const isUnknown = (error: unknown): boolean =>
  (error as { outcome?: unknown } | undefined)?.outcome === "unknown";
