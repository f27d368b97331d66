import type { NodeId } from "@octopii/interfaces";
import type { Configuration, ConfigurationChange } from "./configuration/index.js";
import type { ChangeRejection, PeerProgress } from "./core/input-output.js";
import type { ForwardRejection, Message, PreVote, RequestVote } from "./messages.js";
import type { Entry, HardState, Index, Role, SnapshotMetadata, Term, TermRun } from "./types.js";

/** Why a message from a peer had no effect. */
export type DropReason =
  /** More messages wait than `maxInboxMessages` allows. */
  | "inboxFull"
  /** Another group, or another node, is meant. */
  | "wrongRecipient"
  /** It claims another sender than the network names, or comes from no member. */
  | "unknownSender"
  /** It is none that a sound node sends. */
  | "malformed"
  | "staleTerm"
  /** A candidate's question, while this node hears from a leader. */
  | "leaderIsAlive"
  /** Nobody asked for it, or this node has another part by now. */
  | "unexpected"
  /** It would replace entries that are committed. */
  | "contradictsCommitted"
  /**
   * It holds a change of the membership that only a later version of this software can read: update
   * this node.
   */
  | "unknownFormat"
  /** This node knows another leader of that term. */
  | "secondLeader";

/** The two kinds of ballots. Source: Raft §5.2; pre-votes: thesis §9.6. */
export type Ballot = "preVote" | "vote";

/** What moved a follower's progress, where that is worth telling. */
export type ProgressCause =
  /** It refused an append; the next one begins earlier. */
  | "steppedBack"
  | "snapshotSent"
  /** It gets nothing else until the snapshot has arrived or failed. */
  | "snapshotPaused"
  | "snapshotCaughtUp"
  | "snapshotDelivered"
  | "snapshotFailed"
  | "unreachable";

/** Why a node did not campaign though it was time, or was told to. */
export type CampaignObstacle =
  | "leader"
  | "notVoter"
  | "restoring"
  | "inLease"
  | "stalled"
  | "unappliedChange";

/** What of a node may hang while its heartbeats go on. */
export type StallingPart = "storage" | "stateMachine";

/** Elections. */
export type ElectionEvent =
  /** The node changed its part, or its term. `leaderId` is 0 while nobody is known to lead. */
  | { readonly type: "role"; readonly role: Role; readonly term: Term; readonly leaderId: NodeId }
  /** A follower heard of, or forgot (0), the leader of its term. */
  | { readonly type: "leader"; readonly term: Term; readonly leaderId: NodeId }
  /**
   * This node stands for election: by itself, or because the leader told it to. `term` is the one
   * that it is in before that.
   */
  | {
      readonly type: "campaign";
      readonly kind: "timeout" | "transfer";
      readonly ballot: Ballot;
      readonly term: Term;
    }
  /** It was time to campaign, or somebody asked for it, and this node did not. */
  | { readonly type: "campaignSkipped"; readonly obstacle: CampaignObstacle; readonly term: Term }
  /** The question goes out to one voter. */
  | {
      readonly type: "voteRequested";
      readonly ballot: Ballot;
      readonly term: Term;
      readonly voter: NodeId;
    }
  /** This node judged a candidate. `votedFor` is what it was before. */
  | {
      readonly type: "vote";
      readonly ballot: Ballot;
      readonly granted: boolean;
      /** The term that the vote is for. */
      readonly term: Term;
      readonly candidate: NodeId;
      readonly lastLogIndex: Index;
      readonly lastLogTerm: Term;
      readonly votedFor: NodeId;
    }
  /**
   * A candidate was not even judged: for so many ticks more, this node shields the leader that it
   * heard from.
   */
  | {
      readonly type: "inLease";
      readonly message: RequestVote | PreVote;
      readonly remainingTicks: number;
    }
  /** A candidate counted an answer, its own included. */
  | {
      readonly type: "voteCounted";
      readonly ballot: Ballot;
      readonly term: Term;
      readonly voter: NodeId;
      readonly granted: boolean;
      readonly grantedCount: number;
      readonly rejectedCount: number;
    }
  /** A leader has not heard from a quorum for an election timeout and steps down. */
  | { readonly type: "quorumLost"; readonly term: Term }
  /**
   * This node's storage or state machine has brought nothing to an end for `stallTimeouts`. Until
   * it does, it neither leads nor campaigns.
   */
  | { readonly type: "stalled"; readonly part: StallingPart; readonly term: Term }
  /**
   * This node has stopped its clocks, since the group has nothing to do, or has started them again.
   */
  | { readonly type: "quiescence"; readonly isQuiescent: boolean }
  /**
   * How far a leader has come with handing over to `target`. `timeoutNow`: it was told to campaign,
   * and may win from then on.
   */
  | {
      readonly type: "transfer";
      readonly phase: "started" | "repeated" | "replaced" | "timeoutNow" | "aborted" | "rejected";
      readonly term: Term;
      readonly target: NodeId;
    };

/** The log, and its replication. */
export type ReplicationEvent =
  /** Entries were added to this node's log; they are not durable yet. */
  | { readonly type: "append"; readonly entries: readonly Entry[] }
  /** Another leader's entries replace ours from `index` on. `durableIndex` is as it was before. */
  | {
      readonly type: "truncate";
      readonly index: Index;
      readonly existingTerm: Term;
      readonly newTerm: Term;
      readonly durableIndex: Index;
      readonly lastIndex: Index;
    }
  /** Everything up to `index` is committed, as this node knows from now on. */
  | { readonly type: "commit"; readonly index: Index; readonly term: Term }
  /** A follower refused an append: its own term at `prevLogIndex` is `ownTerm`, -1 for none. */
  | {
      readonly type: "appendMismatch";
      readonly leader: NodeId;
      readonly prevLogIndex: Index;
      readonly prevLogTerm: Term;
      readonly ownTerm: Term;
    }
  /** A leader learned that a follower had refused an append. */
  | {
      readonly type: "appendRejected";
      readonly peer: NodeId;
      readonly index: Index;
      readonly hintIndex: Index;
      readonly hintTerm: Term;
    }
  /** On a leader: how a follower is fed from now on. */
  | { readonly type: "progress"; readonly cause: ProgressCause; readonly progress: PeerProgress }
  /**
   * This follower has acknowledged entries to the leader that it does not hold any more: its disk
   * was wiped, or is another's. Nothing is sent to it in their place; once per term.
   */
  | {
      readonly type: "entriesLost";
      readonly leader: NodeId;
      readonly term: Term;
      readonly acknowledgedIndex: Index;
      readonly lastIndex: Index;
    }
  /** So many commands, or a change, were not taken: by the core, or before that by its driver. */
  | {
      readonly type: "proposalsDropped";
      readonly rejection: ForwardRejection;
      readonly count: number;
      readonly term: Term;
    };

/** Membership and snapshots. */
export type MembershipEvent =
  /** The configuration of the entry, or snapshot, at `index` is in effect from now on. */
  | { readonly type: "configuration"; readonly index: Index; readonly configuration: Configuration }
  /**
   * On a leader: the voters can go on without whoever the configuration from `index` has left out,
   * and without any minority.
   */
  | { readonly type: "changeConfirmed"; readonly index: Index }
  /** A committed change that cannot be carried out; it has no effect on any replica. */
  | { readonly type: "changeIgnored"; readonly index: Index; readonly reason: string }
  /** A leader has appended a change of the membership; it is not in effect yet. */
  | { readonly type: "changeProposed"; readonly index: Index; readonly change: ConfigurationChange }
  /** A leader has not appended it. */
  | {
      readonly type: "changeRejected";
      readonly change: ConfigurationChange;
      readonly rejection: ChangeRejection;
      readonly reason: string;
    }
  /** The leader leaves a joint configuration by itself. */
  | { readonly type: "autoLeave"; readonly index: Index; readonly configuration: Configuration }
  | {
      readonly type: "snapshot";
      /**
       * `fastForwarded`: the log held the snapshot's last entry already. `ignored`: it was stale,
       * or not for us.
       */
      readonly phase: "available" | "restoring" | "restored" | "fastForwarded" | "ignored";
      readonly snapshot: SnapshotMetadata;
    }
  /** The log has forgotten everything up to `index`. */
  | { readonly type: "compact"; readonly index: Index };

/** Told only with `traceSteps`: there are several for each command. */
export type StepEvent =
  /**
   * `sent`: it was made; if it promises something, it leaves when that is durable. `received`: it
   * is about to be handled.
   */
  | { readonly type: "message"; readonly way: "sent" | "received"; readonly message: Message }
  /** Storage has reported every write up to `sequence`. */
  | { readonly type: "durable"; readonly sequence: number }
  /**
   * A step ends. `sequence` is that of its write, 0 for none; `isApplying`: it gives the state
   * machine something.
   */
  | { readonly type: "stepped"; readonly sequence: number; readonly isApplying: boolean };

/**
 * What a replica tells of itself, in the order in which it happens. Logs, metrics and test oracles
 * are made from these.
 */
export type TraceEvent =
  /** The first of all: what this node found in its storage. */
  | {
      readonly type: "restore";
      readonly hardState: HardState;
      /** Beyond that of `hardState` where a snapshot is. */
      readonly commitIndex: Index;
      readonly lastIndex: Index;
      readonly terms: readonly TermRun[];
      readonly configuration: Configuration;
    }
  | ElectionEvent
  | ReplicationEvent
  | MembershipEvent
  | StepEvent
  /** A message told of a later term, which the replica enters. */
  | { readonly type: "higherTerm"; readonly message: Message; readonly ownTerm: Term }
  /** A message had no effect. */
  | { readonly type: "drop"; readonly message: Message; readonly reason: DropReason };

/** Called synchronously; must not throw, and must not call the replica. */
export type TraceSink = (event: TraceEvent) => void;
