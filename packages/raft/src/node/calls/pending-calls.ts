import type { NodeId } from "@octopii/interfaces";
import { listMembers } from "../../configuration/index.js";
import type {
  ChangeResult,
  ProposalResult,
  RaftInput,
  ReadReady,
} from "../../core/input-output.js";
import type { RaftError } from "../../errors.js";
import type {
  ForwardProposals,
  ForwardProposalsResponse,
  ForwardRejection,
  Message,
} from "../../messages.js";
import { maxForwardedCommands } from "../../messages.js";
import type { DropReason, TraceEvent } from "../../trace.js";
import { type Entry, entryWireBytes, type GroupId, type Index, type Term } from "../../types.js";
import { notMember, unconfirmedRead } from "../call-errors.js";
import type { Inbox } from "../inbox.js";
import type { RaftNodeConfig } from "../node-options.js";
import { CatchUp } from "./catch-up.js";
import { Changes } from "./changes.js";
import { FairShares } from "./fair-shares.js";
import { ForwardedBatches, type PartResult, rejectBatch } from "./forwarded-batches.js";
import { ForwardedProposals } from "./forwarded-proposals.js";
import { LeaderWaits } from "./leader-waits.js";
import { type Batch, Proposals } from "./proposals.js";
import { Reads } from "./reads.js";
import { idsPerProcess } from "./request-deduplicator.js";
import { Transfers } from "./transfers.js";
import type { Waiter } from "./waiter.js";

/** The node's state, as {@link PendingCalls} reads it. */
export interface PendingCallsDependencies {
  readonly id: NodeId;
  readonly group: GroupId;
  /** The members at startup. */
  readonly startupMembers: readonly NodeId[];
  leaderId(): NodeId;
  currentTerm(): number;
  restoringIndex(): Index;
  /**
   * Whether every membership change in the log is applied, so that the configuration is the newest
   * known.
   */
  hasAppliedChanges(): boolean;
  /** Whether `id` is a member in this node's view. */
  isKnownMember(id: NodeId): boolean;
  isConnected(id: NodeId): boolean;
  send(message: Message): void;
  trace(event: TraceEvent): void;
}

/** Tracks every pending call on this node, from submission to outcome. */
export class PendingCalls<Result> {
  readonly proposals: Proposals<Result> = new Proposals<Result>();
  readonly forwarding: ForwardedProposals<Result>;
  readonly reads: Reads;
  readonly changes: Changes = new Changes();
  readonly catchUp: CatchUp;
  readonly transfers: Transfers;
  readonly leaderWaits: LeaderWaits = new LeaderWaits();
  readonly #forwarded: ForwardedBatches;
  readonly #shares: FairShares;
  readonly #mayForward: boolean;
  /**
   * Limit on unacknowledged forwarded bytes. More would overflow the network's queue and be lost
   * with an unknown outcome.
   */
  readonly #maxInflightBytes: number;
  /** Limit on command bytes per forwarded message. A larger command is sent alone. */
  readonly #maxForwardBytes: number;
  readonly #host: PendingCallsDependencies;
  /** Every node that has been a member since startup. */
  readonly #everMembers: Set<NodeId>;
  /** The first term that this process led. */
  #ledSince: Term = Number.POSITIVE_INFINITY;

  /** @param processId - differs between restarts of a node. */
  constructor(host: PendingCallsDependencies, config: RaftNodeConfig, processId: number) {
    const electionTimeoutMs = config.electionTicks * config.tickMs;
    this.#host = host;
    this.#everMembers = new Set(host.startupMembers);
    this.#maxForwardBytes = config.maxAppendBytes;
    this.#mayForward = config.forwardProposals;
    this.#maxInflightBytes = config.maxInflightBytes;
    this.reads = new Reads(electionTimeoutMs, processId * idsPerProcess);
    this.forwarding = new ForwardedProposals(
      this.proposals,
      electionTimeoutMs,
      processId * idsPerProcess,
    );
    this.#shares = new FairShares(config.maxUncommittedBytes, config.electionTicks);
    this.#forwarded = new ForwardedBatches(
      config.maxQueuedProposals,
      config.maxUncommittedBytes,
      config.maxEntryBytes,
      this.#shares,
    );
    // A learner reports its applied index only in its next heartbeat response.
    this.catchUp = new CatchUp(
      electionTimeoutMs + config.heartbeatTicks * config.tickMs,
      config.catchUpRounds,
    );
    this.transfers = new Transfers(electionTimeoutMs);
  }

  /** The number of pending calls other than proposals, reads and snapshots. */
  get controlCount(): number {
    return this.changes.count + this.catchUp.count + this.transfers.count + this.leaderWaits.count;
  }

  /**
   * The number of proposals that count towards `maxQueuedProposals`. On a leader they count until
   * appended, where a byte limit takes over. On other nodes they count until applied.
   */
  get proposalCount(): number {
    const { queuedCount, placedCount } = this.proposals;
    return (
      queuedCount +
      this.forwarding.count +
      (this.#host.leaderId() === this.#host.id ? 0 : placedCount)
    );
  }

  /** No call is pending. */
  get isIdle(): boolean {
    return (
      this.proposals.isEmpty && this.forwarding.count + this.reads.count + this.controlCount === 0
    );
  }

  /**
   * Builds the input of the next turn.
   * @param now - in ticks.
   */
  takeInput(inbox: Inbox, now: number | undefined): RaftInput {
    const leaderId = this.#host.leaderId();
    const isForwarding =
      this.#mayForward &&
      leaderId !== 0 &&
      leaderId !== this.#host.id &&
      this.proposals.queuedCount > 0 &&
      this.#host.isConnected(leaderId);
    if (isForwarding) this.#forward(leaderId);
    const own =
      isForwarding || this.proposals.queuedCount === 0 ? nothing : this.proposals.submit();
    const proposals = this.#forwarded.submit(own);
    if (proposals.length === 0 && this.#forwarded.hasSubmission) this.proposed(noneAdmitted);
    if (this.changes.hasNext) inbox.change = this.changes.submit();
    return inbox.take(now, proposals, this.reads.takeQueued(), this.reads.takeAbandoned());
  }

  /** Forwards queued proposals. Those over the limit stay queued until responses arrive. */
  #forward(leaderId: NodeId): void {
    if (this.forwarding.bytes >= this.#maxInflightBytes) return;
    const { commands, waiters } = this.proposals.takeQueued();
    for (let from = 0; from < commands.length; ) {
      if (this.forwarding.bytes >= this.#maxInflightBytes || from === maxForwardedCommands) {
        return this.proposals.putBack(commands.slice(from), waiters.slice(from));
      }
      const to = Math.min(endOfBatch(commands, from, this.#maxForwardBytes), maxForwardedCommands);
      this.#send(leaderId, {
        commands: commands.slice(from, to),
        waiters: waiters.slice(from, to),
      });
      from = to;
    }
  }

  #send(to: NodeId, batch: Batch<Result>): void {
    const { id: from, group } = this.#host;
    const term = this.#host.currentTerm();
    const requestId = this.forwarding.add(to, term, batch);
    this.#host.send({
      type: "ForwardProposals",
      group,
      from,
      to,
      term,
      requestId,
      commands: batch.commands,
    });
  }

  proposed(result: ProposalResult): void {
    this.#dropped(result.rejection ?? "tooManyUncommittedBytes", this.#forwarded.withheldCount);
    const own = this.#forwarded.handleResult(result, this.#respond);
    const isRemoved = own.rejection === "notLeader" && this.#isRemoved;
    this.proposals.handleResult(
      isRemoved ? { ...own, rejection: "notMember" } : own,
      this.#host.leaderId(),
    );
  }

  /** Rejects a proposal before it is queued. */
  rejectProposal(waiter: Waiter<Result>, rejection: ForwardRejection, error: RaftError): void {
    waiter.reject(error);
    this.#dropped(rejection, 1);
  }

  #dropped(rejection: ForwardRejection, count: number): void {
    if (count > 0)
      this.#host.trace({
        type: "proposalsDropped",
        rejection,
        count,
        term: this.#host.currentTerm(),
      });
  }

  /** Whether this node has applied its own removal, after which no leader will contact it. */
  get #isRemoved(): boolean {
    return (
      !this.#host.isKnownMember(this.#host.id) &&
      this.#everMembers.has(this.#host.id) &&
      this.#host.hasAppliedChanges()
    );
  }

  waitForLeader(waiter: Waiter<NodeId>): void {
    const leaderId = this.#host.leaderId();
    if (leaderId !== 0) waiter.resolve(leaderId);
    else if (this.#isRemoved) waiter.reject(notMember());
    else this.leaderWaits.add(waiter);
  }

  changed(result: ChangeResult): void {
    this.changes.handleResult(result, this.#host.leaderId());
  }

  read(ready: ReadReady, readableIndex: Index): void {
    this.reads.ready(ready, readableIndex, () =>
      this.#isRemoved ? notMember() : unconfirmedRead(this.#host.leaderId()),
    );
  }

  /**
   * Handles commands forwarded by another member.
   * @returns the reason for dropping the message; null if it was accepted, rejected or a duplicate.
   */
  takeForwarded(message: ForwardProposals): DropReason | null {
    const { from, requestId, term } = message;
    const dropped = this.#host.isKnownMember(from) ? null : "unknownSender";
    // Do not respond to nodes that were never members.
    if (dropped !== null && !this.#everMembers.has(from)) return dropped;
    // Either it was sent to an earlier process of this node, which may have appended it, or its
    // term is invalid.
    if (term < this.#ledSince || term > this.#host.currentTerm()) return "staleTerm";
    // Record rejected requests too, so that a duplicate is not accepted after its sender rejoins.
    if (this.#forwarded.isRepeated(message)) return dropped;
    // Only the current leader can report notMember: a later leader may have added the sender again.
    const exclusion = this.#host.leaderId() === this.#host.id ? "notMember" : "notLeader";
    const before = this.#forwarded.count;
    const rejection = dropped === null ? this.#forwarded.add(message) : exclusion;
    this.#dropped(
      rejection ?? "entryTooLarge",
      message.commands.length - (this.#forwarded.count - before),
    );
    if (rejection !== null) this.#respond(from, requestId, rejectBatch(rejection));
    return dropped;
  }

  handleForwardResponse(message: ForwardProposalsResponse): void {
    this.forwarding.handleResponse(message);
  }

  /** The state machine has applied `entries`. */
  applied(entries: readonly Entry[], results: readonly Result[]): void {
    this.proposals.applied(entries, results);
    this.forwarding.applied(entries.at(-1)?.term ?? 0);
  }

  /**
   * Everything up to `index` is applied.
   * @param configurations - the membership entries, which take effect in the next turn.
   */
  finished(index: Index, configurations: readonly Entry[]): void {
    this.#shares.appliedTo(index);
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
    if (this.#host.restoringIndex() <= index) this.reads.appliedTo(index);
  }

  observe(event: TraceEvent): void {
    if (event.type === "role" || event.type === "leader") {
      this.forwarding.follow(event.leaderId, event.term);
      if (event.leaderId === this.#host.id) this.#ledSince = Math.min(this.#ledSince, event.term);
      this.#shares.clear();
      this.changes.unblock();
      if (event.leaderId !== this.#host.id) this.changes.deposed();
    } else if (event.type === "configuration") {
      this.changes.configured(event.configuration, event.index);
      for (const id of listMembers(event.configuration)) this.#everMembers.add(id);
      if (this.#host.leaderId() !== this.#host.id) this.changes.deposed();
    } else if (event.type === "truncate") this.proposals.truncated(event.index);
    else if (event.type === "changeConfirmed") this.changes.confirmed();
    else if (event.type === "changeIgnored") this.changes.ignored(event.index, event.reason);
    this.transfers.observe(event);
    this.leaderWaits.observe(event);
  }

  /** Rejects calls that are past their deadline. Called once per tick. */
  expire(now: number): void {
    this.#shares.tick();
    this.proposals.expire(now);
    this.forwarding.expire(now);
    this.reads.expire(now);
    this.changes.expire(now);
    this.catchUp.expire(now);
    this.transfers.expire(now);
    this.leaderWaits.expire(now);
    if (this.reads.count > 0 && this.#host.leaderId() === 0 && this.#isRemoved)
      this.reads.rejectAll(notMember());
    if (this.leaderWaits.count > 0 && this.#isRemoved) this.leaderWaits.rejectAll(notMember());
  }

  /** Rejects every pending call when the node stops. */
  rejectAll(error: (outcome: "failed" | "unknown") => RaftError): void {
    this.proposals.rejectAll(error);
    this.forwarding.rejectAll(error);
    this.reads.rejectAll(error("failed"));
    this.changes.rejectAll(error);
    this.catchUp.rejectAll(error("failed"));
    this.transfers.rejectAll(error("unknown"));
    this.leaderWaits.rejectAll(error("failed"));
  }

  readonly #respond = (
    to: NodeId,
    requestId: number,
    { count, firstIndex, term: entryTerm, rejection }: PartResult,
  ): void => {
    const { id: from, group } = this.#host;
    const term = this.#host.currentTerm();
    this.#host.send({
      type: "ForwardProposalsResponse",
      group,
      from,
      to,
      term,
      requestId,
      count,
      firstIndex,
      entryTerm,
      rejection,
    });
  };
}

/** Returns the end of the batch starting at `from` that fits in `maxBytes` or has one command. */
function endOfBatch(commands: readonly Uint8Array[], from: number, maxBytes: number): number {
  let bytes = 0;
  let end = from;
  for (; end < commands.length; end++) {
    bytes += (commands[end] as Uint8Array).length + entryWireBytes;
    if (bytes > maxBytes && end > from) break;
  }
  return end;
}

const nothing: readonly Uint8Array[] = [];
const noneAdmitted: ProposalResult = { count: 0, firstIndex: 0, term: 0, rejection: null };
