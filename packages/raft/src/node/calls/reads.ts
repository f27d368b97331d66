import type { ReadReady, ReadRequest } from "../../core/input-output.js";
import type { RaftError } from "../../errors.js";
import type { Index } from "../../types.js";
import { busy, timeoutError } from "../refusals.js";
import type { Waiter } from "./waiter.js";

/** One read index request, shared by all reads of a turn with the same `lease` setting. */
interface Question extends ReadRequest {
  waiters: Waiter<Index>[];
  askedAt: number;
  /**
   * The next turn submits it even without waiters, because the core can only abandon requests it
   * has seen.
   */
  isQueued: boolean;
}

/**
 * Pending linearizable reads. Each waits for its read index, then for the state machine to reach
 * it.
 */
export class Reads {
  readonly #retryMs: number;
  #nextId: number;
  /** The requests for the next turn. */
  #queued: Question[] = [];
  /**
   * Requests that new reads may join. They must be unsent, or the read index could predate the
   * read.
   */
  #open: { byQuorum: Question | null; byLease: Question | null } = {
    byQuorum: null,
    byLease: null,
  };
  #abandoned: number[] = [];
  readonly #asked = new Map<number, Question>();
  #askedCount = 0;
  #awaitingApply: { waiter: Waiter<Index>; index: Index }[] = [];

  /**
   * @param retryMs - when to resend a request, since it or its response may be lost.
   * @param firstId - must differ between restarts, or a late response could match a new request.
   */
  constructor(retryMs: number, firstId: number) {
    this.#retryMs = retryMs;
    this.#nextId = firstId;
  }

  get count(): number {
    return this.#askedCount + this.#awaitingApply.length;
  }

  enqueue(waiter: Waiter<Index>, now: number, lease: boolean): void {
    const way = lease ? "byLease" : "byQuorum";
    const question = this.#open[way] ?? this.#begin(now, lease);
    this.#open[way] = question;
    question.waiters.push(waiter);
    this.#askedCount++;
  }

  #begin(askedAt: number, lease: boolean): Question {
    const question: Question = { id: this.#nextId++, lease, askedAt, isQueued: false, waiters: [] };
    this.#asked.set(question.id, question);
    this.#queue(question);
    return question;
  }

  #queue(question: Question): void {
    question.isQueued = true;
    this.#queued.push(question);
  }

  /** Takes the ids of requests that the core may drop. */
  takeAbandoned(): number[] {
    const abandoned = this.#abandoned;
    if (abandoned.length > 0) this.#abandoned = [];
    return abandoned;
  }

  takeQueued(): readonly ReadRequest[] {
    const queued = this.#queued;
    if (queued.length === 0) return queued;
    for (const question of queued) question.isQueued = false;
    this.#queued = [];
    this.#open = { byQuorum: null, byLease: null };
    return queued;
  }

  /**
   * @param readableIndex - the state is currently readable up to here.
   * @param noLeader - creates the error for a read that no leader could confirm.
   */
  ready(read: ReadReady, readableIndex: Index, noLeader: () => RaftError): void {
    const question = this.#forget(read.id);
    if (question === undefined) return;
    for (const waiter of question.waiters) {
      if (read.rejection !== null)
        waiter.reject(read.rejection === "noLeader" ? noLeader() : busy("reads"));
      else if (read.index <= readableIndex) waiter.resolve(read.index);
      else this.#awaitingApply.push({ waiter, index: read.index });
    }
  }

  #forget(id: number): Question | undefined {
    const question = this.#asked.get(id);
    if (question === undefined) return undefined;
    this.#asked.delete(id);
    this.#askedCount -= question.waiters.length;
    return question;
  }

  appliedTo(appliedIndex: Index): void {
    if (this.#awaitingApply.length === 0) return;
    const waiting = this.#awaitingApply;
    this.#awaitingApply = [];
    for (const read of waiting) {
      if (read.index <= appliedIndex) read.waiter.resolve(read.index);
      else this.#awaitingApply.push(read);
    }
  }

  /** Rejects reads that are past their deadline and resends overdue requests. */
  expire(now: number): void {
    for (const question of this.#asked.values()) {
      const { id, waiters } = question;
      question.waiters = waiters.filter(
        (waiter) => !waiter.expire(now, () => timeoutError("confirmation")),
      );
      this.#askedCount -= waiters.length - question.waiters.length;
      if (question.isQueued) continue;
      if (question.waiters.length === 0) {
        this.#asked.delete(id);
        this.#abandoned.push(id);
      } else if (now - question.askedAt >= this.#retryMs) {
        question.askedAt = now;
        this.#queue(question);
      }
    }
    for (const { waiter } of this.#awaitingApply)
      if (waiter.deadline <= now) waiter.reject(timeoutError("apply"));
    this.#awaitingApply = this.#awaitingApply.filter(({ waiter }) => !waiter.settled);
  }

  rejectAll(error: RaftError): void {
    for (const { waiters } of this.#asked.values())
      for (const waiter of waiters) waiter.reject(error);
    for (const { waiter } of this.#awaitingApply) waiter.reject(error);
    this.takeQueued();
    this.#asked.clear();
    this.#askedCount = 0;
    this.#awaitingApply = [];
  }
}
