import type { NodeId } from "@octopii/interfaces";
import { RaftError } from "../../errors.js";
import type { ForwardProposalsResponse } from "../../messages.js";
import type { Term } from "../../types.js";
import { timeoutError } from "../refusals.js";
import type { Batch, Proposals } from "./proposals.js";
import type { Waiter } from "./waiter.js";

interface Forwarded<Result> {
  readonly leaderId: NodeId;
  readonly term: Term;
  readonly waiters: readonly Waiter<Result>[];
  /** What the commands take on the way to the leader; 0 when they are taken for lost. */
  bytes: number;
  /** Since when there has been no answer, as far as somebody has looked. */
  sentAt: number | null;
  /** When to give up an answer that has not come; null while that leader leads. */
  answerBy: number | null;
}

/**
 * Proposals that this follower passed on to the leader and that have no place in the log yet, as far as it knows. Once the leader says where
 * they stand, they wait for this node's own state machine like any others.
 */
export class Forwarding<Result> {
  readonly #proposals: Proposals<Result>;
  readonly #electionTimeoutMs: number;
  readonly #pending = new Map<number, Forwarded<Result>>();
  #leaderId: NodeId = 0;
  #term: Term = 0;
  #nextRequestId: number;
  #count = 0;
  #bytes = 0;
  /** The latest request that was answered. */
  #answeredId = -1;
  /** When it was, as far as somebody has looked; null: since then. */
  #answeredAt: number | null = 0;

  /** @param firstRequestId - elsewhere in each process, or a late answer to an earlier process could pass for one to this. */
  constructor(proposals: Proposals<Result>, electionTimeoutMs: number, firstRequestId: number) {
    this.#proposals = proposals;
    this.#electionTimeoutMs = electionTimeoutMs;
    this.#nextRequestId = firstRequestId;
  }

  /** How many callers wait. */
  get count(): number {
    return this.#count;
  }

  /** What the commands take that are on their way. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Notes a batch on its way to the leader of `term`. @returns the id that its answer will carry. */
  add(leaderId: NodeId, term: Term, { commands, waiters }: Batch<Result>): number {
    const requestId = this.#nextRequestId++;
    let bytes = 0;
    for (const { length } of commands) bytes += length;
    this.#pending.set(requestId, { leaderId, term, waiters, bytes, sentAt: null, answerBy: null });
    this.#count += waiters.length;
    this.#bytes += bytes;
    return requestId;
  }

  answered(message: ForwardProposalsResponse): void {
    const forwarded = this.#pending.get(message.requestId);
    if (forwarded === undefined || forwarded.leaderId !== message.from) return;
    this.#remove(message.requestId, forwarded);
    this.#answeredId = Math.max(this.#answeredId, message.requestId);
    this.#answeredAt = null;
    const { count, firstIndex, entryTerm: term, rejection } = message;
    // Whoever refuses because it does not lead is not whom to ask.
    const leaderId = rejection === "notLeader" || rejection === "removed" ? 0 : message.from;
    this.#proposals.place(forwarded.waiters, { count, firstIndex, term, rejection }, leaderId);
  }

  /**
   * This one leads now. What was sent to others, or to it when it led an earlier term, is given up an election timeout later: whoever led then
   * may live, and can still tell what became of it.
   */
  follow(leaderId: NodeId, term: Term): void {
    this.#leaderId = leaderId;
    this.#term = term;
  }

  unreachable(peer: NodeId): void {
    this.#abandon((forwarded) => forwarded.leaderId === peer);
  }

  expire(now: number): void {
    this.#answeredAt ??= now;
    for (const [requestId, forwarded] of this.#pending) {
      forwarded.sentAt ??= now;
      if (this.#isLost(requestId, forwarded.sentAt, now)) this.#makeRoom(forwarded);
      for (const waiter of forwarded.waiters)
        if (waiter.deadline <= now) waiter.reject(timeoutError("commit"));
      if (forwarded.waiters.every(({ settled }) => settled)) this.#remove(requestId, forwarded);
      const isCurrent = forwarded.leaderId === this.#leaderId && forwarded.term === this.#term;
      forwarded.answerBy = isCurrent ? null : (forwarded.answerBy ?? now + this.#electionTimeoutMs);
    }
    this.#abandon(({ answerBy }) => answerBy !== null && answerBy <= now);
  }

  /**
   * Whether the leader has probably not had a request, or its answer has not come back. On a slow way each takes its time: so what was sent before one that was answered is lost, or everything when there has been no answer at all.
   */
  #isLost(requestId: number, sentAt: number, now: number): boolean {
    const patienceMs = 2 * this.#electionTimeoutMs;
    return (
      now - sentAt >= patienceMs &&
      (requestId < this.#answeredId || now - (this.#answeredAt ?? now) >= patienceMs)
    );
  }

  /** What was lost is not on the way any more. Its callers wait on: it may be committed all the same. */
  #makeRoom(forwarded: Forwarded<Result>): void {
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
        "The leader that the proposal was passed on to cannot be heard any more; it may still be committed.";
      const error = new RaftError("OCTOPII_RAFT_LEADERSHIP_LOST", message, { outcome: "unknown" });
      for (const waiter of forwarded.waiters) waiter.reject(error);
    }
  }

  #remove(requestId: number, forwarded: Forwarded<Result>): void {
    this.#pending.delete(requestId);
    this.#count -= forwarded.waiters.length;
    this.#makeRoom(forwarded);
  }
}
