import type { NodeId } from "@octopii/interfaces";
import type { Entry, GroupId, Index, SnapshotMetadata, Term } from "./types.js";

/** Why a proposal was rejected. `removed`: the leader is no longer a member. */
export type ProposalRejection =
  | "notLeader"
  | "removed"
  | "transferring"
  | "tooManyUncommittedBytes"
  | "entryTooLarge";

/**
 * Why a read was rejected. `noLeader`: no leader is known. `tooManyReads`: `maxPendingReads` is
 * reached.
 */
export type ReadRejection = "noLeader" | "tooManyReads";

/**
 * Fields of every message. `term` is the sender's term; in `PreVote` it is the term of the planned
 * election.
 */
interface Envelope {
  readonly group: GroupId;
  readonly from: NodeId;
  readonly to: NodeId;
  readonly term: Term;
}

/** Replicates entries, or tells a commit index when `entries` is empty. Source: Raft §5.3. */
export interface AppendEntries extends Envelope {
  readonly type: "AppendEntries";
  readonly prevLogIndex: Index;
  readonly prevLogTerm: Term;
  readonly entries: readonly Entry[];
  readonly leaderCommit: Index;
}

/** Answers {@link AppendEntries}. Sent only when what it acknowledges is on stable storage. */
export interface AppendEntriesResponse extends Envelope {
  readonly type: "AppendEntriesResponse";
  readonly rejected: boolean;
  /**
   * Accepted: the last index known to match the leader's log. Rejected: the `prevLogIndex` that did
   * not match.
   */
  readonly index: Index;
  /**
   * Rejected: the largest index at which the logs might match, and our term there, so that the
   * leader skips whole terms.
   */
  readonly hintIndex: Index;
  readonly hintTerm: Term;
}

/**
 * How far the sender knows the log to be committed; absent: not at all. Who holds that very entry,
 * and has no leader to hear it from, may commit as far: otherwise voters of which one knows that a
 * change of the membership is committed, and the other does not, could refuse each other for ever.
 * Source: etcd-io/etcd#12359 and tikv/raft-rs#411.
 */
interface KnownCommit {
  readonly commitIndex?: Index;
  /** The term of the entry at `commitIndex`. */
  readonly commitTerm?: Term;
}

/** Asks for a vote. Source: Raft §5.2, §5.4.1. */
export interface RequestVote extends Envelope, KnownCommit {
  readonly type: "RequestVote";
  readonly lastLogIndex: Index;
  readonly lastLogTerm: Term;
  /**
   * The old leader asked for this election: voters ignore that they heard from it lately. Source:
   * thesis §4.2.3.
   */
  readonly leadershipTransfer: boolean;
}

export interface RequestVoteResponse extends Envelope, KnownCommit {
  readonly type: "RequestVoteResponse";
  readonly granted: boolean;
}

/** Asks whether a vote would be granted, without changing any term. Source: thesis §9.6. */
export interface PreVote extends Envelope, KnownCommit {
  readonly type: "PreVote";
  readonly lastLogIndex: Index;
  readonly lastLogTerm: Term;
}

export interface PreVoteResponse extends Envelope, KnownCommit {
  readonly type: "PreVoteResponse";
  readonly granted: boolean;
}

/**
 * Offers a snapshot in place of entries that the leader has compacted away. It is given to the core
 * once the data has arrived in full and is safe in storage. Source: Raft §7.
 */
export interface InstallSnapshot extends Envelope {
  readonly type: "InstallSnapshot";
  readonly snapshot: SnapshotMetadata;
  /** The data goes on behind this, which the receiver has kept. */
  readonly omitted?: SnapshotPrefix;
}

/** The beginning of a snapshot's data. */
export interface SnapshotPrefix {
  readonly bytes: number;
  readonly sha256: Uint8Array;
}

/**
 * A follower has kept so much of the snapshot of `index`, which broke off. Drivers exchange it; the
 * core knows nothing of it.
 */
export interface SnapshotResumeOffset extends Envelope {
  readonly type: "SnapshotResumeOffset";
  readonly index: Index;
  readonly prefix: SnapshotPrefix;
}

/**
 * Keeps followers quiet, apart from data, so that a long append cannot cause an election.
 * `commitIndex` never exceeds what the follower is known to hold.
 */
export interface Heartbeat extends Envelope {
  readonly type: "Heartbeat";
  readonly commitIndex: Index;
  /**
   * The leader's read round; the echo confirms that it was still leader when the round began.
   * Source: thesis §6.4.
   */
  readonly readRound: number;
}

/** How far a state machine is. */
export interface ApplyProgress {
  readonly appliedIndex: Index;
  /** Changes while it works at a long range or a snapshot, where `appliedIndex` stands still. */
  readonly steps: number;
}

export interface HeartbeatResponse extends Envelope {
  readonly type: "HeartbeatResponse";
  /** From one that has no vote, and may be waiting for it. */
  readonly applyProgress?: ApplyProgress;
  readonly readRound: number;
}

/**
 * A follower asks the leader for a read index. `requestId` is the follower's own. Source: thesis
 * §6.4.
 */
export interface ReadIndexRequest extends Envelope {
  readonly type: "ReadIndex";
  readonly requestId: number;
  /** A leader that holds a lease may answer at once. */
  readonly lease: boolean;
}

export interface ReadIndexResponse extends Envelope {
  readonly type: "ReadIndexResponse";
  readonly requestId: number;
  /** Reads at or after this applied index are linearizable; 0 if refused. */
  readonly index: Index;
  readonly rejection: ReadRejection | null;
}

/** Makes the receiver campaign at once. Source: thesis §3.10. */
export interface TimeoutNow extends Envelope {
  readonly type: "TimeoutNow";
}

/**
 * No heartbeats follow until something is asked: every member holds the whole log, which ends at
 * `commitIndex`. Gets no answer.
 */
export interface Quiesce extends Envelope {
  readonly type: "Quiesce";
  readonly commitIndex: Index;
}

/** Ends the receiver's quiescence, and does nothing else, whatever its term. */
export interface Wake extends Envelope {
  readonly type: "Wake";
}

/**
 * A follower passes its callers' commands on to the leader. Drivers exchange it; the core knows
 * nothing of it. The follower learns the results from its own state machine.
 */
export interface ForwardProposals extends Envelope {
  readonly type: "ForwardProposals";
  readonly requestId: number;
  readonly commands: readonly Uint8Array[];
}

/**
 * Commands that a node passes on in one turn, and so in one frame. An empty one takes four bytes
 * there, and a hundred in memory.
 */
export const maxForwardedCommands = 65_536;

/**
 * Why a leader did not take all commands that were forwarded to it: the core's reasons, a full
 * queue, and a sender that it has removed.
 */
export type ForwardRejection = ProposalRejection | "busy" | "notMember";

/** All reasons there are. Position in the list plus one is the number on the wire: append only. */
export const forwardRejections: readonly ForwardRejection[] = [
  "notLeader",
  "removed",
  "transferring",
  "tooManyUncommittedBytes",
  "entryTooLarge",
  "busy",
  "notMember",
];
/** Likewise. */
export const readRejections: readonly ReadRejection[] = ["noLeader", "tooManyReads"];

/**
 * Where the forwarded commands stand in the log: the first `count` at
 * `[firstIndex, firstIndex + count)`, in `entryTerm`; the rest were refused.
 */
export interface ForwardProposalsResponse extends Envelope {
  readonly type: "ForwardProposalsResponse";
  readonly requestId: number;
  readonly count: number;
  readonly firstIndex: Index;
  readonly entryTerm: Term;
  readonly rejection: ForwardRejection | null;
}

/** Everything that replicas of a group say to each other. */
export type Message =
  | AppendEntries
  | AppendEntriesResponse
  | InstallSnapshot
  | SnapshotResumeOffset
  | RequestVote
  | RequestVoteResponse
  | PreVote
  | PreVoteResponse
  | Heartbeat
  | HeartbeatResponse
  | ReadIndexRequest
  | ReadIndexResponse
  | TimeoutNow
  | Quiesce
  | Wake
  | ForwardProposals
  | ForwardProposalsResponse;

export type MessageType = Message["type"];
