import type { NodeId } from "@octopii/interfaces";
import { appendItem } from "../../append-item.js";
import { RaftError, type RaftErrorCode } from "../../errors.js";
import type { ForwardRejection } from "../../messages.js";
import type { Entry, Index, Term } from "../../types.js";
import { leadershipLost, removed, resultMissed, timeoutError } from "../call-errors.js";
import type { Waiter } from "./waiter.js";
import { WaitingEntries } from "./waiting-entries.js";

const rejectionErrors: Record<ForwardRejection, { code: RaftErrorCode; message: string }> = {
  notLeader: {
    code: "OCTOPII_RAFT_NOT_LEADER",
    message: "This node is not the leader; send the proposal to the leader.",
  },
  removed: {
    code: "OCTOPII_RAFT_NOT_LEADER",
    message: "The leader was removed from the group; wait for the next one.",
  },
  notMember: { code: "OCTOPII_RAFT_NOT_MEMBER", message: removed },
  transferring: {
    code: "OCTOPII_RAFT_TRANSFERRING",
    message: "A leadership transfer is in progress; retry shortly.",
  },
  tooManyUncommittedBytes: {
    code: "OCTOPII_RAFT_BUSY",
    message: "The leader has reached maxUncommittedBytes; retry later.",
  },
  entryTooLarge: {
    code: "OCTOPII_RAFT_ENTRY_TOO_LARGE",
    message: "The command is larger than maxEntryBytes; split it or raise the limit.",
  },
  busy: {
    code: "OCTOPII_RAFT_BUSY",
    message: "Too many proposals are queued on the leader; retry later.",
  },
};

/** A batch of proposals for the core or the leader. */
export interface Batch<Result> {
  readonly commands: readonly Uint8Array[];
  readonly waiters: readonly Waiter<Result>[];
}

/**
 * The first `count` proposals of a batch were appended from `firstIndex` on. The rest were
 * rejected.
 */
interface BatchResult {
  readonly count: number;
  readonly firstIndex: Index;
  readonly term: Term;
  readonly rejection: ForwardRejection | null;
}

/**
 * Pending proposals: first queued for the next turn, then appended and waiting to be applied
 * locally.
 */
export class Proposals<Result> {
  #commands: Uint8Array[] = [];
  #queued: Waiter<Result>[] = [];
  /** The batch awaiting the core's result. */
  #submitted: readonly Waiter<Result>[] = [];
  readonly #entries = new WaitingEntries<Result>();
  /**
   * Proposals whose entries were truncated. They settle when their index is applied, and do not
   * count towards the limit meanwhile.
   */
  readonly #truncated = new WaitingEntries<Result>();
  /**
   * The last applied entry, for detecting a leader's response that arrives after the entry was
   * applied.
   */
  #appliedIndex: Index = 0;
  #appliedTerm: Term = 0;

  get queuedCount(): number {
    return this.#queued.length;
  }

  /** The number of proposals with a known log position that are not applied yet. */
  get placedCount(): number {
    return this.#entries.count;
  }

  get isEmpty(): boolean {
    return this.#queued.length + this.#entries.count + this.#truncated.count === 0;
  }

  enqueue(command: Uint8Array, waiter: Waiter<Result>): void {
    this.#commands = appendItem(this.#commands, command);
    this.#queued = appendItem(this.#queued, waiter);
  }

  /** Takes the queue, omitting proposals that were already aborted or timed out. */
  takeQueued(): Batch<Result> {
    let commands = this.#commands;
    let waiters = this.#queued;
    if (waiters.some(isSettled)) {
      commands = commands.filter((_, i) => !isSettled(waiters[i] as Waiter<Result>));
      waiters = waiters.filter((waiter) => !isSettled(waiter));
    }
    this.#commands = [];
    this.#queued = [];
    return { commands, waiters };
  }

  /** Returns proposals taken in this turn to the queue, which takes ownership of the arrays. */
  putBack(commands: Uint8Array[], waiters: Waiter<Result>[]): void {
    this.#commands = commands;
    this.#queued = waiters;
  }

  /** Takes the queue for the core. {@link handleResult} must follow. */
  submit(): readonly Uint8Array[] {
    const { commands, waiters } = this.takeQueued();
    this.#submitted = waiters;
    return commands;
  }

  /** Handles the core's result for the submitted batch. */
  handleResult(result: BatchResult, leaderId: NodeId): void {
    const submitted = this.#submitted;
    this.#submitted = [];
    this.place(submitted, result, leaderId);
  }

  /** Assigns log positions to the first `count` waiters and rejects the rest. */
  place(
    waiters: readonly Waiter<Result>[],
    { count, firstIndex, term, rejection }: BatchResult,
    leaderId: NodeId,
  ): void {
    const placed = Math.min(count, waiters.length);
    for (let i = 0; i < placed; i++)
      this.#place(firstIndex + i, term, waiters[i] as Waiter<Result>);
    if (placed === waiters.length) return;
    const { code, message } = rejectionErrors[rejection ?? "busy"];
    for (let i = placed; i < waiters.length; i++) {
      waiters[i]?.reject(
        new RaftError(code, message, { outcome: "failed", details: { leaderId } }),
      );
    }
  }

  #place(index: Index, term: Term, waiter: Waiter<Result>): void {
    waiter.term = term;
    // The entry was applied before the response arrived, so its result and its origin are unknown.
    if (index <= this.#appliedIndex) return waiter.reject(resultMissed());
    let replaced = this.#entries.place(index, waiter);
    // An older leader's response may arrive after a newer leader's.
    if (replaced !== undefined && replaced.term > term)
      replaced = this.#entries.place(index, replaced);
    // The newer leader overwrote that entry, but a future leader may still have it.
    replaced?.reject(leadershipLost("unknown"));
    this.#truncated.take(index)?.reject(leadershipLost("unknown"));
  }

  /** Another leader's entries replace those from `index` on. */
  truncated(index: Index): void {
    this.#entries.takeFrom(index, (at, waiter) =>
      this.#truncated.place(at, waiter)?.reject(leadershipLost("unknown")),
    );
  }

  /**
   * Resolves the proposals of the applied `entries`. A proposal whose index holds a different entry
   * has failed.
   */
  applied(entries: readonly Entry[], results: readonly Result[]): void {
    this.#appliedIndex = entries[entries.length - 1]?.index ?? this.#appliedIndex;
    for (const waiting of [this.#entries, this.#truncated])
      settleApplied(waiting, entries, results);
    const term = entries[entries.length - 1]?.term ?? 0;
    if (term > this.#appliedTerm) this.#failEarlierTerms(term);
  }

  /**
   * Fails proposals from earlier terms. Terms never decrease along the log, so they can no longer
   * commit.
   */
  #failEarlierTerms(term: Term): void {
    this.#appliedTerm = term;
    this.#sweep((waiter) => {
      if (waiter.term < term) waiter.reject(leadershipLost("failed"));
      return waiter.settled;
    });
  }

  /**
   * A snapshot replaced the entries up to `index`, so the outcome of proposals in that range is
   * unknown.
   */
  skippedTo(index: Index): void {
    for (const waiting of [this.#entries, this.#truncated])
      waiting.dropThrough(index, (waiter) => waiter.reject(resultMissed()));
    this.#appliedIndex = Math.max(this.#appliedIndex, index);
  }

  /** Rejects proposals that are past their deadline and drops settled ones. */
  expire(now: number): void {
    this.#sweep((waiter) => {
      if (waiter.deadline <= now) waiter.reject(timeoutError("commit"));
      return waiter.settled;
    });
    for (const waiter of this.#queued)
      if (waiter.deadline <= now) waiter.reject(timeoutError("turn"));
  }

  rejectAll(error: (outcome: "failed" | "unknown") => RaftError): void {
    for (const waiter of this.#queued) waiter.reject(error("failed"));
    // The core threw while processing these, so they may have been appended.
    for (const waiter of this.#submitted) waiter.reject(error("unknown"));
    this.#sweep((waiter) => {
      waiter.reject(error("unknown"));
      return true;
    });
    this.#commands = [];
    this.#queued = [];
    this.#submitted = [];
  }

  #sweep(visit: (waiter: Waiter<Result>) => boolean): void {
    this.#entries.sweep(visit);
    this.#truncated.sweep(visit);
  }
}

function settleApplied<Result>(
  waiting: WaitingEntries<Result>,
  entries: readonly Entry[],
  results: readonly Result[],
): void {
  let position = 0;
  for (const entry of entries) {
    if (waiting.count === 0) return;
    const result = entry.kind === "command" ? (results[position++] as Result) : undefined;
    const waiter = waiting.take(entry.index);
    if (waiter === undefined) continue;
    if (waiter.term === entry.term && entry.kind === "command") waiter.resolve(result as Result);
    else waiter.reject(leadershipLost("failed"));
  }
}

const isSettled = (waiter: { readonly settled: boolean }): boolean => waiter.settled;
