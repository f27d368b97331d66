import { appendItem } from "../../append-item.ts";
import type { ProposalResult } from "../../core/input-output.ts";
import type { RaftError } from "../../errors.ts";
import type { ProposalRejection } from "../../messages.ts";
import type { Entry, Index } from "../../types.ts";
import { leadershipLost, resultMissed, timeoutError } from "../call-errors.ts";
import type { Waiter } from "./waiter.ts";

/**
 * Pending proposals: first queued for the next turn, then appended and waiting to be applied
 * locally.
 */
export class Proposals<Result> {
  #commands: Uint8Array[] = [];
  #queued: Waiter<Result>[] = [];
  /** The batch awaiting the core's result. */
  #submitted: readonly Waiter<Result>[] = [];
  /**
   * Ordered by term and then by index, as committed entries are. A proposal stays here when its
   * entry is truncated, because a later leader may still commit that entry.
   */
  #appended: Waiter<Result>[] = [];
  /** The number of settled proposals at the front of {@link #appended}; `shift()` is too slow. */
  #first = 0;

  get queuedCount(): number {
    return this.#queued.length;
  }

  get isEmpty(): boolean {
    return this.#queued.length === 0 && this.#first === this.#appended.length;
  }

  enqueue(command: Uint8Array, waiter: Waiter<Result>): void {
    this.#commands = appendItem(this.#commands, command);
    this.#queued = appendItem(this.#queued, waiter);
  }

  /**
   * Takes the queue for the core, omitting proposals that were already aborted or timed out.
   * {@link handleResult} must follow if any remain.
   */
  submit(): readonly Uint8Array[] {
    let commands = this.#commands;
    let waiters = this.#queued;
    if (waiters.length === 0) return commands;
    if (!waiters.every(isPending)) {
      commands = commands.filter((_, i) => isPending(waiters[i] as Waiter<Result>));
      waiters = waiters.filter(isPending);
    }
    this.#commands = [];
    this.#queued = [];
    this.#submitted = waiters;
    return commands;
  }

  /** Assigns log positions to the first `count` submitted proposals and rejects the rest. */
  handleResult(
    { count, firstIndex, term, rejection }: ProposalResult,
    createError: (rejection: ProposalRejection) => RaftError,
  ): void {
    const submitted = this.#submitted;
    this.#submitted = [];
    for (let i = 0; i < count; i++) {
      const waiter = submitted[i] as Waiter<Result>;
      waiter.index = firstIndex + i;
      waiter.term = term;
      this.#appended.push(waiter);
    }
    if (rejection !== null)
      for (const waiter of submitted.slice(count)) waiter.reject(createError(rejection));
  }

  /**
   * Resolves the proposals of the applied `entries`. A proposal has failed once another entry is
   * applied at its index, or an entry of a later term, since terms never decrease along the log.
   */
  applied(entries: readonly Entry[], results: readonly Result[]): void {
    const appended = this.#appended;
    let position = 0;
    for (const { kind, index, term } of entries) {
      if (this.#first === appended.length) break;
      const result = kind === "command" ? results[position++] : undefined;
      for (; this.#first < appended.length; this.#first++) {
        const waiter = appended[this.#first] as Waiter<Result>;
        if (waiter.index > index && waiter.term >= term) break;
        if (waiter.index === index && waiter.term === term) waiter.resolve(result as Result);
        else waiter.reject(leadershipLost());
      }
    }
    if (this.#first === 0 || this.#first * 2 < appended.length) return;
    this.#appended = appended.slice(this.#first);
    this.#first = 0;
  }

  /**
   * A snapshot replaced the entries up to `index`, so the outcome of proposals in that range is
   * unknown.
   */
  skippedTo(index: Index): void {
    for (const waiter of this.#appended)
      if (isPending(waiter) && waiter.index <= index) waiter.reject(resultMissed());
    this.#dropSettled();
  }

  /** Rejects proposals that are past their deadline. */
  expire(now: number, firstSnapshotError?: unknown): void {
    for (const waiter of this.#appended)
      if (isPending(waiter) && waiter.deadline <= now)
        waiter.reject(timeoutError("commit", firstSnapshotError));
    for (const waiter of this.#queued)
      if (waiter.deadline <= now) waiter.reject(timeoutError("turn"));
    this.#dropSettled();
  }

  rejectAll(error: (outcome: "failed" | "unknown") => RaftError): void {
    for (const waiter of this.#queued) waiter.reject(error("failed"));
    // If the core threw while processing the submitted ones, they may have been appended.
    for (const waiter of [...this.#submitted, ...this.#appended]) waiter.reject(error("unknown"));
    this.#commands = [];
    this.#queued = [];
    this.#submitted = [];
    this.#dropSettled();
  }

  #dropSettled(): void {
    this.#appended = this.#appended.filter(isPending);
    this.#first = 0;
  }
}

const isPending = (waiter: { readonly settled: boolean }): boolean => !waiter.settled;
