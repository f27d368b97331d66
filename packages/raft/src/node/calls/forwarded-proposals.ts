import type { NodeId } from "@octopii/interfaces";
import { RaftError } from "../../errors.js";
import type { ForwardProposalsResponse } from "../../messages.js";
import type { Term } from "../../types.js";
import { timeoutError } from "../call-errors.js";
import type { Batch, Proposals } from "./proposals.js";
import type { Waiter } from "./waiter.js";

interface Forwarded<Result> {
  readonly leaderId: NodeId;
  readonly term: Term;
  readonly waiters: readonly Waiter<Result>[];
  /** The size of the commands in flight; 0 once they are presumed lost. */
  bytes: number;
  /** The time of the first tick after sending; null before it. */
  sentAt: number | null;
  /** When to stop waiting for the response; null while that leader is current. */
  responseDeadline: number | null;
}

/**
 * Proposals forwarded to the leader whose log position is not known yet. Once the leader responds,
 * they wait for the local state machine like any other proposal.
 */
export class ForwardedProposals<Result> {
  readonly #proposals: Proposals<Result>;
  readonly #electionTimeoutMs: number;
  readonly #pending = new Map<number, Forwarded<Result>>();
  #leaderId: NodeId = 0;
  #term: Term = 0;
  #appliedTerm: Term = 0;
  #nextRequestId: number;
  #count = 0;
  #bytes = 0;
  /** The highest request id with a response. */
  #lastResponseId = -1;
  /** The time of the first tick after the last response; null before that tick. */
  #lastResponseAt: number | null = 0;

  /**
   * @param firstRequestId - must differ between restarts, or a late response could match a new
   *   request.
   */
  constructor(proposals: Proposals<Result>, electionTimeoutMs: number, firstRequestId: number) {
    this.#proposals = proposals;
    this.#electionTimeoutMs = electionTimeoutMs;
    this.#nextRequestId = firstRequestId;
  }

  /** The number of waiting callers. */
  get count(): number {
    return this.#count;
  }

  /** The size of the commands in flight. */
  get bytes(): number {
    return this.#bytes;
  }

  /**
   * Records a batch sent to the leader of `term`.
   * @returns its request id.
   */
  add(leaderId: NodeId, term: Term, { commands, waiters }: Batch<Result>): number {
    const requestId = this.#nextRequestId++;
    let bytes = 0;
    for (const { length } of commands) bytes += length;
    this.#pending.set(requestId, {
      leaderId,
      term,
      waiters,
      bytes,
      sentAt: null,
      responseDeadline: null,
    });
    this.#count += waiters.length;
    this.#bytes += bytes;
    return requestId;
  }

  handleResponse(message: ForwardProposalsResponse): void {
    const forwarded = this.#pending.get(message.requestId);
    if (forwarded === undefined || forwarded.leaderId !== message.from) return;
    this.#remove(message.requestId, forwarded);
    this.#lastResponseId = Math.max(this.#lastResponseId, message.requestId);
    this.#lastResponseAt = null;
    const { count, firstIndex, entryTerm: term, rejection } = message;
    // Do not redirect callers to a node that reported it is not the leader.
    const leaderId = rejection === "notLeader" || rejection === "removed" ? 0 : message.from;
    this.#proposals.place(forwarded.waiters, { count, firstIndex, term, rejection }, leaderId);
  }

  /**
   * Records the current leader. Requests to other leaders or in earlier terms are abandoned only
   * after an election timeout, because the old leader may still respond.
   */
  follow(leaderId: NodeId, term: Term): void {
    this.#leaderId = leaderId;
    this.#term = term;
  }

  isAwaiting(peer: NodeId): boolean {
    return [...this.#pending.values()].some(({ leaderId }) => leaderId === peer);
  }

  /**
   * Records the term of the last applied entry. Once a later leader has committed an entry, the
   * response of a live predecessor is overdue, and requests wait only a tenth as long.
   */
  applied(term: Term): void {
    this.#appliedTerm = Math.max(this.#appliedTerm, term);
  }

  unreachable(peer: NodeId): void {
    this.#abandon((forwarded) => forwarded.leaderId === peer);
  }

  expire(now: number): void {
    this.#lastResponseAt ??= now;
    for (const [requestId, forwarded] of this.#pending) {
      forwarded.sentAt ??= now;
      if (this.#isLost(requestId, forwarded.sentAt, now)) this.#releaseBytes(forwarded);
      for (const waiter of forwarded.waiters)
        if (waiter.deadline <= now) waiter.reject(timeoutError("commit"));
      if (forwarded.waiters.every(({ settled }) => settled)) this.#remove(requestId, forwarded);
      const isCurrent = forwarded.leaderId === this.#leaderId && forwarded.term === this.#term;
      const waitMs = this.#electionTimeoutMs / (forwarded.term < this.#appliedTerm ? 10 : 1);
      forwarded.responseDeadline = isCurrent
        ? null
        : Math.min(forwarded.responseDeadline ?? Number.POSITIVE_INFINITY, now + waitMs);
    }
    this.#abandon(({ responseDeadline }) => responseDeadline !== null && responseDeadline <= now);
  }

  /**
   * Whether a request or its response was probably lost. A slow link delays every request, so age
   * is not enough: a later request must have a response, or responses must have stopped altogether.
   */
  #isLost(requestId: number, sentAt: number, now: number): boolean {
    const timeoutMs = 2 * this.#electionTimeoutMs;
    return (
      now - sentAt >= timeoutMs &&
      (requestId < this.#lastResponseId || now - (this.#lastResponseAt ?? now) >= timeoutMs)
    );
  }

  /**
   * Stops counting a request as in flight. Its callers keep waiting, since it may still be
   * committed.
   */
  #releaseBytes(forwarded: Forwarded<Result>): void {
    this.#bytes -= forwarded.bytes;
    forwarded.bytes = 0;
  }

  rejectAll(error: (outcome: "unknown") => RaftError): void {
    for (const { waiters } of this.#pending.values())
      for (const waiter of waiters) waiter.reject(error("unknown"));
    this.#pending.clear();
    this.#count = 0;
    this.#bytes = 0;
  }

  #abandon(isLost: (forwarded: Forwarded<Result>) => boolean): void {
    for (const [requestId, forwarded] of this.#pending) {
      if (!isLost(forwarded)) continue;
      this.#remove(requestId, forwarded);
      const message =
        "Lost contact with the leader after forwarding the proposal. It may still be committed.";
      const error = new RaftError("OCTOPII_RAFT_LEADERSHIP_LOST", message, { outcome: "unknown" });
      for (const waiter of forwarded.waiters) waiter.reject(error);
    }
  }

  #remove(requestId: number, forwarded: Forwarded<Result>): void {
    this.#pending.delete(requestId);
    this.#count -= forwarded.waiters.length;
    this.#releaseBytes(forwarded);
  }
}
