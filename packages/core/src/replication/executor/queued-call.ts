import { addAbortListener, type DeadlineEntry, removeAbortListener } from "@octopii/common";
import { decodeEnvelope, formatCommandId } from "../../protocol/envelope.js";
import type { AttemptLimits } from "../../protocol/retry.js";
import { CoreError } from "../../types/errors.js";
import type { CheckAccess } from "../../types/executor-hooks.js";
import { type ApplyResult, unwrapResult } from "../apply-result.js";

/**
 * One caller's wait for a proposal in `Executor`. Its deadline and its signal end the wait,
 * but do not withdraw a command that has been executed.
 */
export class QueuedCall implements DeadlineEntry {
  /** The encoded envelope. */
  readonly data: Uint8Array;
  /** The formatted ID of a resent command, which may have stopped a leader. Otherwise null. */
  readonly resentId: string | null;
  readonly checkAccess: CheckAccess | undefined;
  readonly result: Promise<Uint8Array>;
  readonly deadline: number;
  heapIndex = -1;
  /** True until the call is executed. */
  isWaiting = true;
  readonly #limits: AttemptLimits;
  readonly #onSettled: (call: QueuedCall) => void;
  #resolve!: (result: Uint8Array) => void;
  #reject!: (error: unknown) => void;

  /** @param onSettled - Runs a second time if the outcome arrives after a timeout or an abort. */
  constructor(
    data: Uint8Array,
    isResent: boolean,
    checkAccess: CheckAccess | undefined,
    limits: AttemptLimits,
    now: number,
    onSettled: (call: QueuedCall) => void,
  ) {
    this.data = data;
    const envelope = isResent ? decodeEnvelope(data) : null;
    this.resentId = envelope?.kind === "command" ? formatCommandId(envelope) : null;
    this.checkAccess = checkAccess;
    this.deadline = now + limits.timeoutMs;
    this.#limits = limits;
    this.#onSettled = onSettled;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    if (limits.signal !== undefined) addAbortListener(limits.signal, this);
  }

  settle(outcome: ApplyResult): void {
    this.#stopWaiting();
    try {
      this.#resolve(unwrapResult(outcome));
    } catch (error) {
      this.#reject(error);
    }
  }

  reject(error: unknown): void {
    this.#stopWaiting();
    this.#reject(error);
  }

  onAbort(reason: unknown): void {
    this.reject(reason);
  }

  expire(): void {
    const waitedMs = Math.round(this.#limits.timeoutMs);
    const message = this.isWaiting
      ? `The command waited ${waitedMs} ms for earlier ones, and was not run. Send fewer commands at once, or raise timeoutMs.`
      : `The command was not applied within ${waitedMs} ms, but may still be.`;
    const outcome = this.isWaiting ? "failed" : "unknown";
    this.reject(new CoreError("OCTOPII_TIMEOUT", message, { outcome }));
  }

  #stopWaiting(): void {
    const { signal } = this.#limits;
    if (signal !== undefined) removeAbortListener(signal, this);
    this.#onSettled(this);
  }
}
