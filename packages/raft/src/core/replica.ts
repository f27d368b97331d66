import type { NodeId, Random } from "@octopii/interfaces";
import { type Configuration, membersOf } from "../configuration/index.js";
import type { RaftLog } from "../log/raft-log.js";
import type { Message } from "../messages.js";
import type { RaftCoreConfig } from "../options.js";
import { jointCommittedIndex, jointVoteResult, type VoteResult } from "../quorum/index.js";
import { withItem } from "../short-list.js";
import type { DropReason, ProgressCause, TraceEvent, TraceSink } from "../trace.js";
import type { Entry, GroupId, HardState, Index, Role, SnapshotMetadata, Term } from "../types.js";
import type { FetchRequest, ReadReady } from "./input-output.js";
import { Lease } from "./lease.js";
import { PendingReads } from "./pending-reads.js";
import { PendingWrites } from "./pending-writes.js";
import { Progress, type SendDue } from "./progress.js";

/** What a replica starts from, read back from storage by its driver. */
export interface ReplicaStart {
  readonly id: NodeId;
  readonly group: GroupId;
  readonly hardState: HardState;
  readonly configuration: Configuration;
  readonly snapshot: SnapshotMetadata | null;
  readonly log: RaftLog;
}

/**
 * The state of one replica, and the moves that every part of the protocol shares: changing role,
 * sending, appending. Elections, replication, membership and reads are functions over it, each in
 * its own file.
 */
export class Replica {
  readonly id: NodeId;
  readonly group: GroupId;
  readonly config: RaftCoreConfig;
  readonly log: RaftLog;
  readonly reads: PendingReads;
  readonly writes: PendingWrites = new PendingWrites();
  readonly #random: Random;
  readonly #trace: TraceSink | null;

  configuration: Configuration;
  /** Where it comes from: of its entry, or of a snapshot. */
  configurationIndex: Index;
  role: Role = "follower";
  currentTerm: Term;
  votedFor: NodeId;
  /** See {@link HardState}. */
  nonVotingUntilIndex: Index;
  leaderId: NodeId = 0;
  /** The newest snapshot that followers can be sent. */
  snapshot: SnapshotMetadata | null;

  /** The step's clock, in ticks; null if its input tells no time. Only leases use it. */
  now: number | null = null;
  /**
   * Ticks since this process began: by it, a leader does some things to a follower once per tick,
   * however many read rounds fit into one.
   */
  tickCount = 0;
  electionElapsedTicks = 0;
  heartbeatElapsedTicks = 0;
  /** On a leader: ticks in which the group had nothing to do. */
  idleTicks = 0;
  /** Ticks count towards a stall, and nothing else. */
  isQuiescent = false;
  /** Ticks since storage last reported a write, while it had one to report. */
  unstoredTicks = 0;
  /** Ticks since the state machine last finished a batch, while it had one. */
  unappliedTicks = 0;
  /** How often it has told that it is at work. */
  workReports = 0;
  /** Ticks of this step that are still to be counted: they passed before its messages were read. */
  ticksToCount = 0;
  /** What the election timeout varies by. */
  #chance = 0;
  /** What storage took for the last two writes that needed a flush, in ticks. */
  #writeTicks: [number, number] = [0, 0];
  /**
   * For so many ticks more, a lease may rest on a shield that this node gave before it was
   * restarted, or in an earlier term.
   */
  olderShieldTicks: number;
  /** Answers to the campaign under way. */
  readonly votes: Map<NodeId, boolean> = new Map();

  /** On a leader: every member's progress, ascending by id, ours included. */
  progress: Progress[] = [];
  readonly #progressById = new Map<NodeId, Progress>();
  /** On a leader that is handing over: to whom; otherwise 0. */
  transferTarget: NodeId = 0;
  /**
   * On a follower: its leader told it to campaign, and it will once it has applied a change. That
   * leader may have been removed by the change, and not live to say so again. One that is heard of
   * leads on, and repeats it if need be.
   */
  isToldToCampaign = false;
  /**
   * How long the transfer under way has taken. Of its own: whoever asks for transfers must not put
   * off the check of the quorum.
   */
  transferElapsedTicks = 0;
  /**
   * Off: the election timer starts no campaign. Whoever tells this node to campaign is obeyed all
   * the same.
   */
  isElectionEnabled = true;
  /**
   * On a candidate: it was told to campaign. Its election timer did not begin it, and does not end
   * it when it is switched off.
   */
  isCampaignOrdered = false;
  /** How often it has been a candidate since it last knew of a leader. */
  vainCampaigns = 0;
  /** Someone was told to campaign at once in this term: from then on voters need not shield us. */
  shieldGivenUp = false;
  /**
   * On a leader: what the entries after the applied index cost in memory, as far as the cache holds
   * them. Entries stay in it until they are committed, durable here, and applied, so a slow
   * follower, disk or state machine all count.
   */
  unappliedBytes = 0;
  /** On a leader: no change may be proposed until this index is applied. */
  pendingChangeIndex: Index = 0;
  /**
   * On a leader: the entry by whose commit the voters of a new configuration can go on by
   * themselves; 0 when none is awaited.
   */
  settlingIndex: Index = 0;
  /**
   * Indexes of configuration entries that this process saw appended and that are not applied yet,
   * ascending.
   */
  changesAhead: Index[] = [];
  /** The leader that this node has waited for in vain, until it hears of one again; otherwise 0. */
  silentLeader: NodeId = 0;
  /**
   * The last term in which it was told that entries are missing which this node has acknowledged.
   */
  lossToldInTerm: Term = 0;
  /**
   * Entries up to here came from a restart, and may hold changes that `changesAhead` does not list.
   */
  readonly unseenUpTo: Index;

  /** Messages free to go in this step. */
  messages: Message[] = [];
  /** Messages that promise something which this step's write makes durable. */
  promises: Message[] = [];
  /**
   * A commit index is due to somebody that goes with the entries of the next step, or then alone.
   */
  commitBroadcastPending = false;
  fetches: FetchRequest[] = [];
  readyReads: ReadReady[] = [];
  /** A snapshot that this step's write carries. */
  unwrittenSnapshot: SnapshotMetadata | null = null;

  readonly #matchIndexOf = (id: NodeId): Index => this.#progressById.get(id)?.matchIndex ?? 0;
  readonly #readRoundOf = (id: NodeId): number =>
    this.#progressById.get(id)?.confirmedReadRound ?? 0;

  constructor(
    start: ReplicaStart,
    config: RaftCoreConfig,
    random: Random,
    trace: TraceSink | null,
  ) {
    this.id = start.id;
    this.group = start.group;
    this.config = config;
    this.log = start.log;
    this.configuration = start.configuration;
    this.configurationIndex = start.log.appliedIndex;
    this.snapshot = start.snapshot;
    this.currentTerm = start.hardState.currentTerm;
    this.votedFor = start.hardState.votedFor;
    this.nonVotingUntilIndex = start.hardState.nonVotingUntilIndex ?? 0;
    this.reads = new PendingReads(
      config.maxPendingReads,
      new Lease(config.electionTicks, config.maxClockDrift),
    );
    this.unseenUpTo = start.log.lastIndex;
    // In term 0 as well: the answer to a heartbeat does not wait until the term is on disk.
    this.olderShieldTicks = config.leaseReads ? config.electionTicks : 0;
    this.#random = random;
    this.#trace = trace;
    this.resetElectionTimer();
  }

  /** Whether it has a vote, and may stand for election. */
  get isVoter(): boolean {
    if (this.log.committedIndex < this.nonVotingUntilIndex) return false;
    return this.isConfiguredVoter(this.id);
  }

  /** Whether this leader votes no more, and stays only until the others can do without it. */
  get isLeaving(): boolean {
    return this.settlingIndex !== 0 && !this.isVoter;
  }

  get isOnlyVoter(): boolean {
    const { voters, votersOutgoing } = this.configuration;
    if (voters.length !== 1 || voters[0] !== this.id) return false;
    return votersOutgoing.length === 0 || votersOutgoing.every((id) => id === this.id);
  }

  progressOf(id: NodeId): Progress | undefined {
    return this.#progressById.get(id);
  }

  /** Whether `id` is a voter in either half of the configuration. */
  isConfiguredVoter(id: NodeId): boolean {
    const { voters, votersOutgoing } = this.configuration;
    return voters.includes(id) || votersOutgoing.includes(id);
  }

  isMember(id: NodeId): boolean {
    const { voters, votersOutgoing, learners } = this.configuration;
    return voters.includes(id) || votersOutgoing.includes(id) || learners.includes(id);
  }

  /** The highest index that a quorum, or both quorums of a joint configuration, holds. */
  quorumMatchIndex(): Index {
    return jointCommittedIndex(
      this.configuration.voters,
      this.configuration.votersOutgoing,
      this.#matchIndexOf,
    );
  }

  /** The latest read round that a quorum has confirmed. */
  quorumReadRound(): number {
    return jointCommittedIndex(
      this.configuration.voters,
      this.configuration.votersOutgoing,
      this.#readRoundOf,
    );
  }

  quorumVote(of: (id: NodeId) => boolean | undefined): VoteResult {
    return jointVoteResult(this.configuration.voters, this.configuration.votersOutgoing, of);
  }

  resetElectionTimer(): void {
    this.electionElapsedTicks = 0;
    this.#chance = this.#random.uint32();
  }

  /**
   * After so many ticks without a leader's word it is time to campaign. Where nobody leads, a
   * candidate may be at work: its question leaves when its disk has it, and the answers when theirs
   * do. On slow disks everybody would begin anew before that, or all at once; so the timeout, and
   * what it varies by, grow with what a write takes here. One that took long by way of exception
   * does not count.
   */
  get electionTimeoutTicks(): number {
    const { electionTicks, electionDelayTicks } = this.config;
    // The shortest write may see a tick pass.
    const writeTicks =
      this.leaderId === 0
        ? Math.max(0, this.unstoredTicks - 1, Math.min(...this.#writeTicks) - 1)
        : 0;
    return (
      electionTicks +
      2 * writeTicks +
      (this.#chance % Math.max(electionTicks, 4 * writeTicks)) +
      electionDelayTicks
    );
  }

  /** Storage has reported a write. @param isFlushed - it was one that had to reach the disk. */
  stored(isFlushed: boolean): void {
    if (isFlushed) this.#writeTicks = [this.#writeTicks[1], this.unstoredTicks];
    this.unstoredTicks = 0;
  }

  becomeFollower(term: Term, leaderId: NodeId): void {
    this.#reset(term);
    this.role = "follower";
    this.leaderId = leaderId;
    if (leaderId !== 0) this.vainCampaigns = 0;
    this.#traceRole();
  }

  /** As a follower: someone leads our term, or, by 0, nobody that we would wait for. */
  follow(leaderId: NodeId): void {
    this.leaderId = leaderId;
    if (leaderId !== 0) this.vainCampaigns = 0;
    this.trace({ type: "leader", term: this.currentTerm, leaderId });
  }

  becomePreCandidate(): void {
    this.votes.clear();
    this.reads.refuseAll(this.readyReads);
    this.role = "preCandidate";
    this.leaderId = 0;
    this.#traceRole();
  }

  becomeCandidate(): void {
    this.#reset(this.currentTerm + 1);
    this.role = "candidate";
    this.votedFor = this.id;
    this.vainCampaigns++;
    this.#traceRole();
  }

  becomeLeader(): void {
    const electors = [...this.votes].filter(([, granted]) => granted).map(([id]) => id);
    this.#reset(this.currentTerm);
    this.role = "leader";
    this.leaderId = this.id;
    this.vainCampaigns = 0;
    // A change may stand unapplied in what earlier leaders have left.
    this.pendingChangeIndex = this.log.lastIndex;
    this.unappliedBytes = this.log.memoryBytes(this.log.appliedIndex + 1, this.log.lastIndex);
    this.#traceRole();
    const { learners } = this.configuration;
    for (const id of membersOf(this.configuration))
      this.#addProgress(id, learners.includes(id), this.log.lastIndex + 1);
    for (const id of electors) this.progressOf(id)?.heardOf();
    for (const progress of this.progress) progress.isUntried = progress.id !== this.silentLeader;
    this.silentLeader = 0;
    const own = this.progressOf(this.id);
    if (own === undefined) return;
    own.matchIndex = this.log.durableIndex;
    own.becomeReplicate();
    // The first check of the quorum comes an election timeout from now: whoever is silent until
    // then is gone.
    own.recentlyActive = true;
  }

  /** Takes a configuration into effect. @param added - members whose progress begins anew. */
  configure(configuration: Configuration, index: Index, added: readonly NodeId[]): void {
    this.configuration = configuration;
    this.configurationIndex = index;
    this.trace({ type: "configuration", index, configuration });
    if (this.role !== "leader") return;
    const known = new Map(this.#progressById);
    for (const id of added) known.delete(id);
    this.progress = [];
    this.#progressById.clear();
    for (const id of membersOf(configuration)) {
      const isLearner = configuration.learners.includes(id);
      const progress = known.get(id);
      if (progress === undefined) {
        // A check of the quorum that came before it could answer must not depose us.
        this.#addProgress(id, isLearner, Math.max(this.log.lastIndex, 1)).recentlyActive = true;
      } else {
        progress.isLearner = isLearner;
        this.progress.push(progress);
        this.#progressById.set(id, progress);
      }
    }
  }

  /** Appends to our own log; durable after the write of this step. */
  append(entries: readonly Entry[]): void {
    if (entries.length === 0) return;
    this.log.append(entries);
    for (const { kind, index } of entries)
      if (kind === "configuration" || kind === "bootstrap") this.changesAhead.push(index);
    if (this.#trace !== null) this.#trace({ type: "append", entries });
  }

  commitTo(index: Index): boolean {
    if (!this.log.commitTo(index)) return false;
    if (this.#trace !== null) this.#trace({ type: "commit", index, term: this.log.termAt(index) });
    return true;
  }

  /** A message that is free to go in this step. */
  send(message: Message): void {
    this.traceMessage("sent", message);
    this.release(message);
  }

  /** Lets a message go that was made before. */
  release(message: Message): void {
    this.messages = withItem(this.messages, message);
  }

  /** A message that promises something which this step's write makes durable: it waits for that. */
  promise(message: Message): void {
    this.traceMessage("sent", message);
    this.promises = withItem(this.promises, message);
  }

  /** Only with `traceSteps`: otherwise a message costs no event. */
  traceMessage(way: "sent" | "received", message: Message): void {
    if (this.config.traceSteps) this.trace({ type: "message", way, message });
  }

  /** A message is due to the follower when the step ends. */
  wantSend(progress: Progress, due: SendDue): void {
    if (progress.due === "always" || (progress.due === "commit" && due === "entries")) return;
    progress.due = due === "commit" && this.config.eagerCommits ? "always" : due;
  }

  drop(message: Message, reason: DropReason): void {
    this.trace({ type: "drop", message, reason });
  }

  trace(event: TraceEvent): void {
    if (this.#trace !== null) this.#trace(event);
  }

  traceProgress(cause: ProgressCause, progress: Progress): void {
    if (this.#trace !== null) this.#trace({ type: "progress", cause, progress: progress.view() });
  }

  #traceRole(): void {
    this.trace({ type: "role", role: this.role, term: this.currentTerm, leaderId: this.leaderId });
  }

  #reset(term: Term): void {
    if (this.currentTerm !== term) {
      this.currentTerm = term;
      this.votedFor = 0;
    }
    this.leaderId = 0;
    this.heartbeatElapsedTicks = 0;
    this.transferTarget = 0;
    this.shieldGivenUp = false;
    this.isToldToCampaign = false;
    this.unappliedBytes = 0;
    this.settlingIndex = 0;
    this.pendingChangeIndex = 0;
    this.votes.clear();
    this.progress = [];
    this.#progressById.clear();
    this.reads.refuseAll(this.readyReads);
    this.resetElectionTimer();
  }

  #addProgress(id: NodeId, isLearner: boolean, nextIndex: Index): Progress {
    const { maxInflightMessages, maxInflightBytes } = this.config;
    const progress = new Progress(
      id,
      isLearner,
      0,
      nextIndex,
      maxInflightMessages,
      maxInflightBytes,
    );
    this.progress.push(progress);
    this.#progressById.set(id, progress);
    return progress;
  }
}
