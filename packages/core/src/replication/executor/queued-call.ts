import { addAbortListener, type DeadlineEntry, removeAbortListener } from "@octopii/common";
import {
  decodeEnvelope,
  type Envelope,
  formatCommandId,
  hasResentMark,
  removeResentMark,
} from "../../protocol/envelope.ts";
import type { AttemptLimits } from "../../protocol/retry.ts";
import { CoreError } from "../../types/errors.ts";
import type { CheckAccess } from "../../types/executor-hooks.ts";
import { type ApplyResult, unwrapResult } from "../apply-result.ts";

export interface QueuedCallOwner {
  /** The command has not been applied, because the call before it has not. */
  onEarly(call: QueuedCall): void;
  /** Runs a second time if the outcome arrives after a timeout or an abort. */
  onSettled(call: QueuedCall): void;
}

/**
 * One caller's wait for a proposal on the leader. Its deadline and its signal end the wait, but do
 * not withdraw a command that has been executed or passed to Raft.
 */
export class QueuedCall implements DeadlineEntry {
  /** The encoded envelope. */
  readonly data: Uint8Array;
  readonly envelope: Envelope;
  /** The formatted ID of a resent command, which may have stopped a leader. Otherwise null. */
  readonly resentId: string | null;
  readonly checkAccess: CheckAccess | undefined;
  readonly result: Promise<Uint8Array>;
  readonly deadline: number;
  heapIndex = -1;
  /** True until the call is executed or passed to Raft. */
  isWaiting = true;
  isSettled = false;
  /** What {@link reject} has received. */
  refusal: unknown;
  readonly #limits: AttemptLimits;
  readonly #owner: QueuedCallOwner;
  #resolve!: (result: Uint8Array) => void;
  #reject!: (error: unknown) => void;

  constructor(
    request: Uint8Array,
    checkAccess: CheckAccess | undefined,
    limits: AttemptLimits,
    now: number,
    owner: QueuedCallOwner,
  ) {
    const isResent = hasResentMark(request);
    this.data = isResent ? removeResentMark(request) : request;
    const envelope = decodeEnvelope(this.data);
    this.envelope = envelope;
    this.resentId = isResent && envelope.kind === "command" ? formatCommandId(envelope) : null;
    this.checkAccess = checkAccess;
    this.deadline = now + limits.timeoutMs;
    this.#limits = limits;
    this.#owner = owner;
    this.result = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    });
    if (limits.signal !== undefined) addAbortListener(limits.signal, this);
  }

  settle(outcome: ApplyResult): void {
    if ("sessionError" in outcome && outcome.sessionError === "early" && !this.isSettled) {
      this.isWaiting = true;
      this.#owner.onEarly(this);
      return;
    }
    this.#stopWaiting();
    try {
      this.#resolve(unwrapResult(outcome));
    } catch (error) {
      this.#reject(error);
    }
  }

  reject(error: unknown): void {
    this.refusal = error;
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
    this.isSettled = true;
    this.#owner.onSettled(this);
  }
}
