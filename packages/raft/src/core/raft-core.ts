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
 * No group holds so many elections while a member is away. Whoever claims it would have us use up
 * the numbers that terms can have.
 */
const maxTermJump = 2 ** 32;
/**
 * How far the term of a node that we don't know may lie above any that a member has told of. It may
 * be a leader that we are yet to hear of; but whatever it says, and however often, must leave us
 * within the reach of the other members.
 */
const maxNonMemberTermJump = 2 ** 20;

/**
 * What a {@link RaftCore} starts from: the whole persistent state, read back and verified by the
 * driver.
 */
export interface RaftCoreStart {
  readonly id: NodeId;
  readonly group: GroupId;
  readonly hardState: HardState;
  /** As of the applied index of `log`; empty for a node that waits to be added. */
  readonly configuration: Configuration;
  /**
   * The newest snapshot in storage that followers can be sent; at or above the log's compacted
   * index.
   */
  readonly snapshot?: SnapshotMetadata | null;
  readonly log: LogStart;
}

/**
 * Raft as a pure, synchronous state machine: one input, one output. It does no I/O, reads no clock,
 * and draws randomness only from the source given in, so the same inputs give the same outputs.
 *
 * It throws `InvariantError` when its own state is impossible, never because of what a peer sends.
 *
 * Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014);
 * Ongaro's thesis for pre-vote, transfer, and reads.
 */
export class RaftCore {
  readonly #raft: Replica;
  #lastHardState: HardState;
  /** The highest term of which our own disk or a member has told. */
  #membersTerm: Term;

  /**
   * @throws RangeError that lists what is wrong with the options, or names what is wrong with the
   *   configuration.
   */
  constructor(
    start: RaftCoreStart,
    options: RaftCoreOptions,
    random: Random,
    trace: TraceSink | null = null,
  ) {
    const config = resolveRaftCoreOptions(options);
    const problem = validateConfiguration(start.configuration);
    if (problem !== null) throw new RangeError(`Raft configuration: ${problem.message}.`);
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

  /**
   * Takes everything that happened since the last step and says everything that is to be done about
   * it.
   */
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
   * The short way for what most writes of a follower come to: all up to `sequence` is on stable
   * storage, and nothing follows from it but the messages that waited for it.
   * @returns those messages; null, with nothing changed, if more follows: then the next step has to
   *   be told.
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
   * How far the state may be read: what was applied; 0 while a snapshot takes its place, for it may
   * be half of one by then.
   */
  get readableIndex(): Index {
    const { restoringIndex, appliedIndex } = this.#raft.log;
    return restoringIndex === 0 ? appliedIndex : 0;
  }

  /** The snapshot that is to take the place of the state, or is taking it; 0 for none. */
  get restoringIndex(): Index {
    return this.#raft.log.restoringIndex;
  }

  /**
   * While it is, ticks only tell whether the state machine hangs: a driver may stop its timer when
   * that is idle.
   */
  get isQuiescent(): boolean {
    return this.#raft.isQuiescent;
  }

  get currentTerm(): Term {
    return this.#raft.currentTerm;
  }

  /**
   * Whether all changes of the membership that the log holds are in effect, committed or not as far
   * as we know.
   */
  get hasAppliedChanges(): boolean {
    return !hasUnappliedChange(this.#raft, this.#raft.log.lastIndex);
  }

  /**
   * What a snapshot of the state machine would be called if it were taken now, after the last
   * input's `applied`. Null if there is nothing to take: nothing was applied yet, or another
   * snapshot is being restored.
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

  /** What the disk and the state machine have done since the last step. */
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
    // What a follower is slow to apply, it can read from its disk; a leader counts it, and refuses
    // what would be too much.
    if (raft.role !== "leader") raft.log.shrinkCache(raft.log.durableIndex);
    if (input.compactTo !== undefined) this.#compact(input.compactTo);
    if (input.fetched !== undefined)
      for (const fetched of input.fetched) handleFetched(raft, fetched);
  }

  /** What whoever runs this node has told it to do. */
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
      // Whoever is taken out gets to know that it is committed.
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
    // Between the wish and this step a snapshot may have come that goes further.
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
    // Whoever is no member may ask, for we may not know of it yet; but we asked nothing of it.
    if (isResponse(message) && message.from !== raft.id && !this.knows(message.from))
      return raft.drop(message, "unknownSender");
    // These a stranger never sends, and by its term alone it would depose a leader.
    if (message.term > raft.currentTerm && isAmongMembers(message) && !this.knows(message.from))
      return raft.drop(message, "unknownSender");
    raft.traceMessage("received", message);
    if (message.type === "Wake") return handleWake(raft, message);
    wakeForMessage(raft, message);
    if (message.term > raft.currentTerm && !this.#acceptHigherTerm(message)) return;
    if (message.term < raft.currentTerm) return this.#answerFromThePast(message);
    this.#dispatch(message);
  }

  /** Whether the group may have come to the term of this message. */
  #isPlausible({ term, from }: Message): boolean {
    if (term <= this.#membersTerm) return true;
    // Our own votes tell of nothing but what others have told us, and are for the next term at
    // most.
    if (from === this.#raft.id) return term <= this.#raft.currentTerm + 1;
    // Whoever waits to be added knows nobody, and has to begin with what it is told.
    const isMember = this.knows(from) || this.#raft.configuration.voters.length === 0;
    if (!isMember) return term - this.#membersTerm <= maxNonMemberTermJump;
    if (term - this.#raft.currentTerm > maxTermJump) return false;
    this.#membersTerm = term;
    return true;
  }

  /**
   * Whether a node is one that this one hears: of the group, as far as it knows, or as leader one
   * that it replicates to.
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
    // A pre-vote asks about a term that nobody is in yet, and its grant echoes it.
    if (message.type === "PreVote" || (message.type === "PreVoteResponse" && message.granted))
      return true;
    raft.trace({ type: "higherTerm", message, ownTerm: raft.currentTerm });
    // By a RequestVote that comes through, the leader itself gave it up.
    if (message.type !== "RequestVote") keepShield(raft);
    const { role, electionElapsedTicks } = raft;
    raft.becomeFollower(message.term, isFromLeader(message) ? message.from : 0);
    // The election timer runs on unless the vote is granted: whoever asks in vain, again and again,
    // must not keep those from standing who could win. Source: Raft figure 2, "followers".
    if (message.type === "RequestVote" && role !== "leader")
      raft.electionElapsedTicks = electionElapsedTicks;
    return true;
  }

  #answerFromThePast(message: Message): void {
    const raft = this.#raft;
    // Our higher term deposes a leader that returns from a partition, and has a candidate catch up.
    // Without an answer they might never learn of it: under pre-vote and check-quorum we don't
    // campaign against them, nor ever where we don't know yet that they belong to the group.
    // Source: Raft §5.1; the liveness note in thesis §9.6.
    const isFromOldLeader = message.type === "AppendEntries" || message.type === "Heartbeat";
    if (isFromOldLeader) return acknowledge(raft, message.from, 0);
    if (message.type === "PreVote") return answerPreVote(raft, message, false);
    if (message.type === "RequestVote") return answerVote(raft, message, false);
    // What is committed is so in every term. A voter that was taken out never campaigns, and no
    // pre-vote raises its term: this is all that it says.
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
        // They are the driver's.
        return raft.drop(message, "unexpected");
    }
  }

  /**
   * A leader of our term speaks. @returns false if that cannot be: there is one leader per term,
   * and it was another.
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
    // If something keeps us from it, the time that we have waited stands: we try again, and shield
    // no leader meanwhile.
    if (mayCampaign(raft)) campaign(raft, "timeout", !raft.isElectionEnabled);
    // Whoever asks us must not be sent to a leader that is gone.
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
      // Counted in any case: whether a change would leave a quorum rests on who was heard of
      // lately.
      const isHeard = this.#hasActiveQuorum();
      if (raft.config.checkQuorum && !isHeard) {
        raft.trace({ type: "quorumLost", term: raft.currentTerm });
        return raft.becomeFollower(raft.currentTerm, 0);
      }
    }
    if (raft.transferTarget !== 0 && ++raft.transferElapsedTicks >= raft.config.electionTicks) {
      abortTransfer(raft);
      // It may have waited for the transfer.
      leaveJointIfDue(raft);
    }
    if (quiesceIfIdle(raft)) return;
    if (raft.heartbeatElapsedTicks >= raft.config.heartbeatTicks) beat(raft);
    // The word to campaign may be lost, or come before the target has applied the change that gave
    // it its vote.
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
 * What a member says to those that it knows to be members, and that know it: whoever is new has
 * been sent entries before.
 */
function isAmongMembers({ type }: Message): boolean {
  return (
    type === "TimeoutNow" ||
    type === "Quiesce" ||
    type === "ReadIndex" ||
    type === "ReadIndexResponse"
  );
}
