import type { NodeId, Random } from "@octopii/interfaces";
import { broken } from "../assert.js";
import { type Configuration, validateConfiguration } from "../configuration/index.js";
import { type LogStart, RaftLog } from "../log/raft-log.js";
import type { Message, Wake } from "../messages.js";
import { type RaftCoreOptions, resolveRaftCoreOptions } from "../options.js";
import type { TraceSink } from "../trace.js";
import type { GroupId, HardState, Index, SnapshotMetadata, Term } from "../types.js";
import {
  answerPreVote,
  answerVote,
  campaign,
  campaignIfTold,
  enableElection,
  forgetLeader,
  handlePreVote,
  handleRequestVote,
  handleVoteResponse,
  isShieldingLeader,
  keepShield,
  learnCommit,
  mayCampaign,
  requestCampaign,
  shieldTicks,
} from "./election.js";
import {
  acknowledge,
  handleAppendEntries,
  handleHeartbeat,
  handleInstallSnapshot,
} from "./following.js";
import type { Applied, RaftInput, RaftOutput, RaftStatus } from "./input-output.js";
import {
  applyConfigurations,
  forgetAppliedChanges,
  hasUnappliedChange,
  leaveJointIfDue,
} from "./membership.js";
import { takeOutput } from "./output.js";
import { propose, proposeChange } from "./proposing.js";
import {
  callForLeader,
  handleQuiesce,
  handleWake,
  quiesceIfIdle,
  wakeForInput,
  wakeForMessage,
} from "./quiescence.js";
import {
  beat,
  confirmReadsOfStep,
  handleReadIndex,
  handleReadIndexResponse,
  requestRead,
} from "./read-index.js";
import { Replica } from "./replica.js";
import {
  handleAppendEntriesResponse,
  handleFetched,
  handleHeartbeatResponse,
  handleOwnDurability,
} from "./replication.js";
import {
  endLingering,
  handleSnapshotReport,
  handleUnreachable,
  sendAllDue,
  sendDue,
} from "./sending.js";
import { beginSettling, endSettling } from "./settling.js";
import { countStall, stalledPart } from "./stall.js";
import { abortTransfer, continueTransfer, transferLeadership } from "./transfer.js";
import { isResponse, isWellFormed } from "./well-formed.js";

/**
 * No real group advances this many terms while a member is away. Accepting larger jumps could
 * exhaust the range of terms.
 */
const maxTermJump = 2 ** 32;
/**
 * How far a non-member's term may exceed the highest term seen from a member. The sender may be a
 * leader added by a change that this node has missed, but repeated messages must not push this
 * node's term out of the other members' reach.
 */
const maxNonMemberTermJump = 2 ** 20;

/**
 * The initial state of a {@link RaftCore}: the persistent state, loaded and verified by the driver.
 */
export interface RaftCoreStart {
  readonly id: NodeId;
  readonly group: GroupId;
  readonly hardState: HardState;
  /** As of the applied index of `log`; empty for a node that waits to be added. */
  readonly configuration: Configuration;
  /** The newest stored snapshot, at or above the log's compacted index. */
  readonly snapshot?: SnapshotMetadata | null;
  readonly log: LogStart;
}

/**
 * Raft as a pure, synchronous state machine: each input produces one output. It does no I/O, reads
 * no clock and uses only the injected random source, so the same inputs give the same outputs.
 *
 * It throws `InvariantError` when its own state is inconsistent, never because of a peer's message.
 *
 * Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014);
 * Ongaro's thesis for pre-vote, transfer and reads.
 */
export class RaftCore {
  readonly #raft: Replica;
  #lastHardState: HardState;
  /** The highest term seen in local storage or from a member. */
  #membersTerm: Term;

  /** @throws RangeError if the options or the configuration are invalid. */
  constructor(
    start: RaftCoreStart,
    options: RaftCoreOptions,
    random: Random,
    trace: TraceSink | null = null,
  ) {
    const config = resolveRaftCoreOptions(options);
    const problem = validateConfiguration(start.configuration);
    if (problem !== null) throw new RangeError(`Invalid Raft configuration. ${problem.message}.`);
    const log = new RaftLog(start.log, config.maxCacheBytes);
    this.#raft = new Replica(
      { ...start, snapshot: start.snapshot ?? null, log },
      config,
      random,
      trace,
    );
    this.#lastHardState = start.hardState;
    this.#membersTerm = start.hardState.currentTerm;
    const { hardState, configuration } = start;
    const { commitIndex, lastIndex, terms } = start.log;
    this.#raft.trace({ type: "restore", hardState, commitIndex, lastIndex, terms, configuration });
  }

  /** Processes everything that happened since the last step and returns the resulting work. */
  step(input: RaftInput): RaftOutput {
    const raft = this.#raft;
    raft.now = input.now ?? null;
    raft.ticksToCount = input.ticks ?? 0;
    endLingering(raft);
    this.#takeStorage(input);
    if (input.messages !== undefined) for (const message of input.messages) this.#receive(message);
    for (let tick = 0; tick < (input.ticks ?? 0); tick++) this.#tick();
    wakeForInput(raft, input);
    if (input.unreachable !== undefined)
      for (const id of input.unreachable) handleUnreachable(raft, id);
    if (input.snapshotReports !== undefined)
      for (const { peer, delivered } of input.snapshotReports)
        handleSnapshotReport(raft, peer, delivered);
    this.#takeOrders(input);
    const proposed = input.proposals === undefined ? null : propose(raft, input.proposals);
    const changed = input.change === undefined ? null : proposeChange(raft, input.change);
    if (input.abandonedReads !== undefined)
      for (const id of input.abandonedReads) raft.reads.takeForwarded(id);
    if (input.reads !== undefined) for (const read of input.reads) requestRead(raft, read);
    endSettling(raft);
    sendDue(raft);
    confirmReadsOfStep(raft);
    const output = takeOutput(raft, this.#lastHardState, proposed, changed);
    if (output.write?.hardState != null) this.#lastHardState = output.write.hardState;
    if (raft.config.traceSteps)
      raft.trace({
        type: "stepped",
        sequence: output.write?.sequence ?? 0,
        isApplying: output.apply !== null,
      });
    return output;
  }

  /**
   * Fast path for a follower's completed write: marks all writes up to `sequence` durable when the
   * only consequence is to release messages.
   * @returns the released messages, or null if more work follows. In that case nothing has changed,
   *   and the next step must report `durableSequence`.
   */
  completeWrite(sequence: number): readonly Message[] | null {
    const raft = this.#raft;
    const { committedIndex, durableIndex, restoringIndex } = raft.log;
    if (raft.role !== "follower" || committedIndex > durableIndex || restoringIndex !== 0)
      return null;
    this.#onDurable(sequence);
    const { messages } = raft;
    raft.messages = [];
    return messages;
  }

  /** 0 when unknown. */
  get leaderId(): NodeId {
    return this.#raft.leaderId;
  }

  /**
   * The index up to which the state may be read: the applied index, or 0 during a restore, when the
   * state may be partial.
   */
  get readableIndex(): Index {
    const { restoringIndex, appliedIndex } = this.#raft.log;
    return restoringIndex === 0 ? appliedIndex : 0;
  }

  /** The index of the snapshot that is waiting to be restored or being restored; 0 for none. */
  get restoringIndex(): Index {
    return this.#raft.log.restoringIndex;
  }

  /**
   * While quiescent, ticks are only used to detect stalls, so a driver may stop its timer when the
   * state machine is idle.
   */
  get isQuiescent(): boolean {
    return this.#raft.isQuiescent;
  }

  get currentTerm(): Term {
    return this.#raft.currentTerm;
  }

  /** Whether every membership change in the log, committed or not, is in effect. */
  get hasAppliedChanges(): boolean {
    return !hasUnappliedChange(this.#raft, this.#raft.log.lastIndex);
  }

  /**
   * Returns the metadata of a snapshot taken at the current applied index. Returns null if nothing
   * is applied yet or a restore is in progress.
   */
  describeSnapshot(): SnapshotMetadata | null {
    const { log, configuration } = this.#raft;
    const index = log.appliedIndex;
    return index === 0 || log.restoringIndex !== 0
      ? null
      : { index, term: log.termAt(index), configuration };
  }

  status(): RaftStatus {
    const raft = this.#raft;
    return {
      id: raft.id,
      role: raft.role,
      currentTerm: raft.currentTerm,
      votedFor: raft.votedFor,
      leaderId: raft.leaderId,
      compactedIndex: raft.log.compactedIndex,
      lastIndex: raft.log.lastIndex,
      durableIndex: raft.log.durableIndex,
      commitIndex: raft.log.committedIndex,
      appliedIndex: raft.log.appliedIndex,
      snapshotIndex: raft.snapshot?.index ?? 0,
      configuration: raft.configuration,
      configurationIndex: raft.configurationIndex,
      transferTarget: raft.transferTarget,
      isQuiescent: raft.isQuiescent,
      progress: raft.progress.map((progress) => progress.view()),
    };
  }

  /** Processes the progress of storage and the state machine. */
  #takeStorage(input: RaftInput): void {
    const raft = this.#raft;
    if (input.durableSequence !== undefined) this.#onDurable(input.durableSequence);
    if (input.applied !== undefined) this.#onApplied(input.applied);
    if (input.isApplying === true) {
      raft.unappliedTicks = 0;
      raft.workReports++;
    }
    if (input.restoredIndex !== undefined) {
      raft.log.markRestored(input.restoredIndex);
      raft.unappliedTicks = 0;
    }
    if (input.snapshot !== undefined) this.#onSnapshot(input.snapshot);
    // A slow follower can reread entries from disk. A leader keeps them cached and limits proposals
    // instead.
    if (raft.role !== "leader") raft.log.shrinkCache(raft.log.durableIndex);
    if (input.compactTo !== undefined) this.#compact(input.compactTo);
    if (input.fetched !== undefined)
      for (const fetched of input.fetched) handleFetched(raft, fetched);
  }

  /** Processes the application's control requests. */
  #takeOrders(input: RaftInput): void {
    const raft = this.#raft;
    if (input.requestCampaign === true) requestCampaign(raft);
    if (input.campaign === true) campaign(raft, "timeout", true);
    if (input.enableElection !== undefined) enableElection(raft, input.enableElection);
    if (input.forgetLeader === true) forgetLeader(raft);
    if (input.transferTo !== undefined) transferLeadership(raft, input.transferTo);
  }

  #onDurable(sequence: number): void {
    const raft = this.#raft;
    const { lastIndex, promises, isFlushed } = raft.writes.complete(sequence);
    raft.log.markDurable(lastIndex);
    raft.stored(isFlushed);
    if (raft.config.traceSteps) raft.trace({ type: "durable", sequence });
    for (const promise of promises) {
      if (promise.to === raft.id) this.#receive(promise);
      else raft.release(promise);
    }
    if (raft.role === "leader") handleOwnDurability(raft);
  }

  #onApplied({ index, configurations }: Applied): void {
    const raft = this.#raft;
    // A snapshot has replaced all of this, its configuration included.
    if (raft.log.restoringIndex !== 0) return;
    if (configurations.length > 0) {
      // Send the commit index first, so that removed members learn of their removal.
      sendAllDue(raft);
      const former = raft.configuration;
      applyConfigurations(raft, configurations);
      beginSettling(raft, former);
      sendDue(raft);
    }
    if (raft.role === "leader")
      raft.unappliedBytes -= raft.log.memoryBytes(raft.log.appliedIndex + 1, index);
    raft.log.markApplied(index);
    raft.unappliedTicks = 0;
    forgetAppliedChanges(raft);
    leaveJointIfDue(raft);
    campaignIfTold(raft);
  }

  #onSnapshot(snapshot: SnapshotMetadata): void {
    const raft = this.#raft;
    if (snapshot.index <= (raft.snapshot?.index ?? 0)) return;
    raft.snapshot = snapshot;
    raft.trace({ type: "snapshot", phase: "available", snapshot });
  }

  #compact(index: Index): void {
    const raft = this.#raft;
    // A newer snapshot may have been installed since compaction was requested.
    if (index <= raft.log.compactedIndex) return;
    if (index > (raft.snapshot?.index ?? 0))
      broken(`compaction to ${index} goes beyond the newest snapshot`);
    raft.log.compact(index);
    raft.trace({ type: "compact", index });
  }

  #receive(message: Message): void {
    const raft = this.#raft;
    if (message.group !== raft.group || message.to !== raft.id)
      return raft.drop(message, "wrongRecipient");
    if (!isWellFormed(message) || !this.#isPlausible(message))
      return raft.drop(message, "malformed");
    // Requests may come from members that this node does not know yet, but it never sent them a
    // request.
    if (isResponse(message) && message.from !== raft.id && !this.knows(message.from))
      return raft.drop(message, "unknownSender");
    // Non-members never send these types, and the higher term alone would depose a leader.
    if (message.term > raft.currentTerm && isAmongMembers(message) && !this.knows(message.from))
      return raft.drop(message, "unknownSender");
    raft.traceMessage("received", message);
    if (message.type === "Wake") return handleWake(raft, message);
    wakeForMessage(raft, message);
    if (message.term > raft.currentTerm && !this.#acceptHigherTerm(message)) return;
    if (message.term < raft.currentTerm) return this.#answerFromThePast(message);
    this.#dispatch(message);
  }

  /** Whether the group could plausibly have reached the message's term. */
  #isPlausible({ term, from }: Message): boolean {
    if (term <= this.#membersTerm) return true;
    // A self-vote carries no new information about terms, and is for the next term at most.
    if (from === this.#raft.id) return term <= this.#raft.currentTerm + 1;
    // A node that is waiting to be added knows no members, so it must trust the sender.
    const isMember = this.knows(from) || this.#raft.configuration.voters.length === 0;
    if (!isMember) return term - this.#membersTerm <= maxNonMemberTermJump;
    if (term - this.#raft.currentTerm > maxTermJump) return false;
    this.#membersTerm = term;
    return true;
  }

  /**
   * Whether `id` is a member in this node's view. On a leader, whether it has a progress record.
   */
  knows(id: NodeId): boolean {
    return this.#raft.role === "leader"
      ? this.#raft.progressOf(id) !== undefined
      : this.#raft.isMember(id);
  }

  /** @returns false if the message is to be ignored. */
  #acceptHigherTerm(message: Message): boolean {
    const raft = this.#raft;
    if (
      (message.type === "RequestVote" || message.type === "PreVote") &&
      isShieldingLeader(raft, message)
    ) {
      raft.trace({ type: "inLease", message, remainingTicks: shieldTicks(raft) });
      raft.drop(message, "leaderIsAlive");
      return false;
    }
    // A pre-vote and its grant carry a term that no node has entered yet.
    if (message.type === "PreVote" || (message.type === "PreVoteResponse" && message.granted))
      return true;
    raft.trace({ type: "higherTerm", message, ownTerm: raft.currentTerm });
    // A RequestVote only gets here if the lease has expired or the leader revoked it.
    if (message.type !== "RequestVote") keepShield(raft);
    const { role, electionElapsedTicks } = raft;
    raft.becomeFollower(message.term, isFromLeader(message) ? message.from : 0);
    // Reset the election timer only if the vote is granted. Otherwise an unelectable candidate
    // could keep electable nodes from campaigning. Source: Raft figure 2, "followers".
    if (message.type === "RequestVote" && role !== "leader")
      raft.electionElapsedTicks = electionElapsedTicks;
    return true;
  }

  #answerFromThePast(message: Message): void {
    const raft = this.#raft;
    // Responding with the higher term deposes a leader that returns from a partition and updates a
    // stale candidate. They might never learn the term otherwise: this node does not campaign
    // against them under pre-vote and check-quorum, or if it does not know that they are members.
    // Source: Raft §5.1; the liveness note in thesis §9.6.
    const isFromOldLeader = message.type === "AppendEntries" || message.type === "Heartbeat";
    if (isFromOldLeader) return acknowledge(raft, message.from, 0);
    if (message.type === "PreVote") return answerPreVote(raft, message, false);
    if (message.type === "RequestVote") return answerVote(raft, message, false);
    // A commit index is valid in any term. A removed voter never campaigns and pre-votes do not
    // raise its term, so stale responses are all that it sends.
    if (message.type === "PreVoteResponse" || message.type === "RequestVoteResponse")
      learnCommit(raft, message);
    raft.drop(message, "staleTerm");
  }

  #dispatch(message: Exclude<Message, Wake>): void {
    const raft = this.#raft;
    switch (message.type) {
      case "RequestVote":
        return handleRequestVote(raft, message);
      case "PreVote":
        return handlePreVote(raft, message);
      case "RequestVoteResponse":
      case "PreVoteResponse":
        return handleVoteResponse(raft, message);
      case "AppendEntries":
        return this.#followSender(message) ? handleAppendEntries(raft, message) : undefined;
      case "InstallSnapshot":
        return this.#followSender(message) ? handleInstallSnapshot(raft, message) : undefined;
      case "Heartbeat":
        return this.#followSender(message) ? handleHeartbeat(raft, message) : undefined;
      case "Quiesce":
        return this.#followSender(message) ? handleQuiesce(raft, message) : undefined;
      case "AppendEntriesResponse":
        return raft.role === "leader"
          ? handleAppendEntriesResponse(raft, message)
          : raft.drop(message, "unexpected");
      case "HeartbeatResponse":
        return raft.role === "leader"
          ? handleHeartbeatResponse(raft, message)
          : raft.drop(message, "unexpected");
      case "ReadIndex":
        return handleReadIndex(raft, message);
      case "ReadIndexResponse":
        return handleReadIndexResponse(raft, message);
      case "TimeoutNow":
        return raft.role === "follower" && message.from === raft.leaderId
          ? campaign(raft, "transfer", true)
          : raft.drop(message, "unexpected");
      case "SnapshotResumeOffset":
      case "ForwardProposals":
      case "ForwardProposalsResponse":
        // The driver handles these.
        return raft.drop(message, "unexpected");
    }
  }

  /**
   * Follows the sender as leader of the current term. @returns false if the term already has
   * another leader.
   */
  #followSender(message: Message): boolean {
    const raft = this.#raft;
    if (raft.role === "leader" || (raft.leaderId !== 0 && raft.leaderId !== message.from)) {
      raft.drop(message, "secondLeader");
      return false;
    }
    if (raft.role !== "follower") raft.becomeFollower(raft.currentTerm, message.from);
    else if (raft.leaderId === 0) raft.follow(message.from);
    raft.electionElapsedTicks = -raft.ticksToCount;
    raft.silentLeader = 0;
    return true;
  }

  #tick(): void {
    const raft = this.#raft;
    if (raft.isQuiescent) return countStall(raft);
    raft.tickCount++;
    if (raft.olderShieldTicks > 0) raft.olderShieldTicks--;
    raft.electionElapsedTicks++;
    countStall(raft);
    if (raft.role === "leader") return this.#tickLeader();
    if (raft.role === "follower" && raft.leaderId === 0) callForLeader(raft);
    if (raft.electionElapsedTicks < raft.electionTimeoutTicks) return;
    if (raft.leaderId !== 0) raft.silentLeader = raft.leaderId;
    // A skipped campaign leaves the timer expired, so the node retries on the next tick and is not
    // in a lease.
    if (mayCampaign(raft)) campaign(raft, "timeout", !raft.isElectionEnabled);
    // Do not redirect callers to a leader that has timed out.
    if (raft.role === "follower" && raft.leaderId !== 0) {
      raft.reads.refuseAll(raft.readyReads);
      raft.follow(0);
    }
  }

  #tickLeader(): void {
    const raft = this.#raft;
    raft.heartbeatElapsedTicks++;
    if (stalledPart(raft) !== null && !raft.isOnlyVoter)
      return raft.becomeFollower(raft.currentTerm, 0);
    if (raft.electionElapsedTicks >= raft.config.electionTicks) {
      raft.electionElapsedTicks = 0;
      // Track activity even without checkQuorum, because validating a membership change needs it.
      const isHeard = this.#hasActiveQuorum();
      if (raft.config.checkQuorum && !isHeard) {
        raft.trace({ type: "quorumLost", term: raft.currentTerm });
        return raft.becomeFollower(raft.currentTerm, 0);
      }
    }
    if (raft.transferTarget !== 0 && ++raft.transferElapsedTicks >= raft.config.electionTicks) {
      abortTransfer(raft);
      // Leaving may have been deferred by the transfer.
      leaveJointIfDue(raft);
    }
    if (quiesceIfIdle(raft)) return;
    if (raft.heartbeatElapsedTicks >= raft.config.heartbeatTicks) beat(raft);
    // Resend TimeoutNow: it may be lost, or arrive before the target has applied its own promotion.
    if (raft.transferTarget !== 0) continueTransfer(raft, raft.transferTarget);
  }

  #hasActiveQuorum(): boolean {
    const raft = this.#raft;
    const result = raft.quorumVote((id) => raft.progressOf(id)?.recentlyActive ?? false);
    for (const progress of raft.progress)
      progress.beginActivityPeriod(progress.id === raft.id, raft.log.lastIndex);
    return result === "won";
  }
}

function isFromLeader({ type }: Message): boolean {
  return type === "AppendEntries" || type === "Heartbeat" || type === "InstallSnapshot";
}

/**
 * Message types that only pass between nodes that know each other as members. A new member receives
 * entries first.
 */
function isAmongMembers({ type }: Message): boolean {
  return (
    type === "TimeoutNow" ||
    type === "Quiesce" ||
    type === "ReadIndex" ||
    type === "ReadIndexResponse"
  );
}
