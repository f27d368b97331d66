import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "../../configuration/index.ts";
import type {
  ChangeResult,
  ProposalResult,
  RaftInput,
  ReadReady,
} from "../../core/input-output.ts";
import type { RaftCore } from "../../core/raft-core.ts";
import type { RaftError } from "../../errors.ts";
import type { TraceEvent, TraceSink } from "../../trace.ts";
import type { Entry, Index } from "../../types.ts";
import { notMember, proposalRejected, timeoutError, unconfirmedRead } from "../call-errors.ts";
import type { Inbox } from "../inbox.ts";
import type { RaftNodeConfig } from "../node-options.ts";
import { CatchUp } from "./catch-up.ts";
import { Changes } from "./changes.ts";
import { Proposals } from "./proposals.ts";
import { Reads } from "./reads.ts";
import { Transfers } from "./transfers.ts";
import type { Waiter } from "./waiter.ts";

const noReads = { queued: [], abandoned: [] } as const;

interface PendingCallsDependencies {
  readonly id: NodeId;
  /** The core is created later, because its constructor already emits an event. */
  getCore(): RaftCore;
  readonly trace: TraceSink;
}

/** Tracks every pending call on this node, from submission to outcome. */
export class PendingCalls<Result> {
  readonly proposals: Proposals<Result> = new Proposals<Result>();
  readonly reads: Reads;
  readonly changes: Changes = new Changes();
  readonly catchUp: CatchUp;
  readonly transfers: Transfers;
  readonly #dependencies: PendingCallsDependencies;
  /** Pending `waitForLeader` calls. */
  #leaderWaits: Waiter<NodeId>[] = [];
  #appliedIndex: Index = 0;
  /** Whether this node has been a member at any time since startup. */
  #wasMember = false;
  /** See `RaftNode.setRemoved`. */
  isRemovalReported = false;

  constructor(dependencies: PendingCallsDependencies, config: RaftNodeConfig, firstReadId: number) {
    const electionTimeoutMs = config.electionTicks * config.tickMs;
    this.#dependencies = dependencies;
    this.reads = new Reads(electionTimeoutMs, firstReadId);
    // A learner reports its applied index only in its next heartbeat response.
    this.catchUp = new CatchUp(
      electionTimeoutMs + config.heartbeatTicks * config.tickMs,
      config.catchUpRounds,
    );
    this.transfers = new Transfers(electionTimeoutMs);
  }

  get #core(): RaftCore {
    return this.#dependencies.getCore();
  }

  /** The number of pending calls other than proposals, reads and snapshots. */
  get controlCount(): number {
    return (
      this.changes.count + this.catchUp.count + this.transfers.count + this.#leaderWaits.length
    );
  }

  /** No call is pending. */
  get isIdle(): boolean {
    return this.proposals.isEmpty && this.reads.count + this.controlCount === 0;
  }

  /**
   * Builds the input of the next turn.
   * @param now - in ticks.
   * @param isEarly - leaves the proposals queued.
   */
  takeInput(inbox: Inbox, now: number | undefined, isEarly: boolean): RaftInput {
    inbox.change = this.changes.submit();
    const reads = this.reads.hasInput ? this.reads.takeInput() : noReads;
    const proposals = isEarly ? [] : this.proposals.submit();
    return inbox.take(now, proposals, reads.queued, reads.abandoned);
  }

  proposed(result: ProposalResult): void {
    this.proposals.handleResult(result, (rejection) =>
      rejection === "notLeader" && this.#isRemoved
        ? notMember()
        : proposalRejected(rejection, this.#core.leaderId),
    );
  }

  /** Rejects a proposal before it is queued. */
  rejectProposal(
    waiter: Waiter<Result>,
    rejection: "busy" | "entryTooLarge",
    error: RaftError,
  ): void {
    waiter.reject(error);
    const term = this.#core.currentTerm;
    this.#dependencies.trace({ type: "proposalsDropped", rejection, count: 1, term });
  }

  /** Whether this node knows of its own removal, after which no leader will contact it. */
  get #isRemoved(): boolean {
    const core = this.#core;
    if (this.isRemovalReported && core.leaderId === 0) return true;
    // A node that replays its log may pass through a removal that a later entry undoes, so its
    // absence counts only once every change is applied.
    return this.#wasMember && !core.isKnownMember(this.#dependencies.id) && core.hasAppliedChanges;
  }

  waitForLeader(waiter: Waiter<NodeId>): void {
    const { leaderId } = this.#core;
    if (leaderId !== 0) waiter.resolve(leaderId);
    else if (this.#isRemoved) waiter.reject(notMember());
    else this.#leaderWaits.push(waiter);
  }

  changed(result: ChangeResult): void {
    this.changes.handleResult(result, this.#core.leaderId);
  }

  read(ready: ReadReady, readableIndex: Index): void {
    this.reads.ready(ready, readableIndex, () =>
      this.#isRemoved ? notMember() : unconfirmedRead(this.#core.leaderId),
    );
  }

  /**
   * Everything up to `index` is applied.
   * @param configurations - the membership entries, which take effect in the next turn.
   */
  finished(index: Index, configurations: readonly Entry[]): void {
    this.changes.applied(index, configurations);
    this.#releaseReads(index);
  }

  /** A snapshot replaced everything up to `index`. */
  restored(index: Index): void {
    this.proposals.skippedTo(index);
    this.changes.skippedTo(index);
    this.#releaseReads(index);
  }

  /** Holds reads back if a restore is about to start, since they would see a partial state. */
  #releaseReads(index: Index): void {
    this.#appliedIndex = index;
    if (this.#core.restoringIndex <= index) this.reads.appliedTo(index);
  }

  /** Like the core's, which learns of an apply only in its next step. */
  get readableIndex(): Index {
    const { restoringIndex, readableIndex } = this.#core;
    return restoringIndex > this.#appliedIndex ? 0 : Math.max(readableIndex, this.#appliedIndex);
  }

  observe(event: TraceEvent): void {
    const { id } = this.#dependencies;
    if (event.type === "restore" || event.type === "configuration")
      this.#wasMember ||= listMembers(event.configuration).includes(id);
    if (event.type === "role" || event.type === "leader") {
      this.changes.unblock();
      if (event.leaderId !== id) this.changes.deposed();
      if (event.leaderId !== 0)
        for (const waiter of this.#leaderWaits.splice(0)) waiter.resolve(event.leaderId);
    } else if (event.type === "configuration") {
      this.changes.configured(event.configuration, event.index);
      if (this.#core.leaderId !== id) this.changes.deposed();
    } else if (event.type === "changeConfirmed") this.changes.confirmed();
    else if (event.type === "changeIgnored") this.changes.ignored(event.index, event.reason);
    this.transfers.observe(event);
  }

  /** Rejects calls that are past their deadline. Called once per tick. */
  expire(now: number, firstSnapshotError?: unknown): void {
    this.proposals.expire(now, firstSnapshotError);
    this.reads.expire(now, firstSnapshotError);
    this.changes.expire(now);
    this.catchUp.expire(now);
    this.transfers.expire(now);
    this.#leaderWaits = this.#leaderWaits.filter(
      (waiter) => !waiter.expire(now, () => timeoutError("leader")),
    );
    if (this.reads.count > 0 && this.#core.leaderId === 0 && this.#isRemoved)
      this.reads.rejectAll(notMember());
    if (this.#leaderWaits.length > 0 && this.#isRemoved)
      for (const waiter of this.#leaderWaits.splice(0)) waiter.reject(notMember());
  }

  /** Rejects every pending call when the node stops. */
  rejectAll(error: (outcome: "failed" | "unknown") => RaftError): void {
    this.proposals.rejectAll(error);
    this.reads.rejectAll(error("failed"));
    this.changes.rejectAll(error);
    this.catchUp.rejectAll(error("failed"));
    this.transfers.rejectAll(error("unknown"));
    for (const waiter of this.#leaderWaits.splice(0)) waiter.reject(error("failed"));
  }
}
