import type { NodeId } from "@octopii/interfaces";
import type { Configuration, ConfigurationChange } from "./configuration/index.ts";
import type { ChangeRejection, PeerProgress } from "./core/input-output.ts";
import type { Message, PreVote, ProposalRejection, RequestVote } from "./messages.ts";
import type {
  Entry,
  HardState,
  Index,
  Role,
  SnapshotMetadata,
  StallingPart,
  Term,
  TermRun,
} from "./types.ts";

/** Why a message from a peer had no effect. */
export type DropReason =
  /** Too many messages are waiting for the next turn. */
  | "inboxFull"
  /** It is addressed to another group or node. */
  | "wrongRecipient"
  /** It claims a sender other than the authenticated one, or comes from a non-member. */
  | "unknownSender"
  /** It is a vote response from a data directory that does not count for its member. */
  | "otherDirectory"
  /** No correct node would send it. */
  | "malformed"
  | "staleTerm"
  /** A vote request arrived during the leader's lease. */
  | "leaderIsAlive"
  /** It matches no pending request, or this node's role has changed. */
  | "unexpected"
  /** It would replace committed entries. */
  | "contradictsCommitted"
  /** It contains a membership change in a newer format. Upgrade this node. */
  | "unknownFormat"
  /** This node already knows a different leader for that term. */
  | "secondLeader";

/** The two kinds of ballots. Source: Raft §5.2; pre-votes: thesis §9.6. */
export type Ballot = "preVote" | "vote";

/** Why a follower's replication progress changed. */
export type ProgressCause =
  /** The follower rejected an append, so the next one starts earlier. */
  | "steppedBack"
  | "snapshotSent"
  /** Replication is paused until the snapshot arrives or fails. */
  | "snapshotPaused"
  | "snapshotCaughtUp"
  | "snapshotDelivered"
  | "snapshotFailed"
  | "unreachable";

/** Why a node did not campaign after an election timeout or an explicit request. */
export type CampaignObstacle =
  "leader" | "notVoter" | "restoring" | "inLease" | "stalled" | "unappliedChange";

/** Elections. */
export type ElectionEvent =
  /** The role or term changed. `leaderId` is 0 while the leader is unknown. */
  | { readonly type: "role"; readonly role: Role; readonly term: Term; readonly leaderId: NodeId }
  /**
   * This node learned the leader of `term`, which may be itself or the previous leader, or no
   * longer knows one (0). If the role or term changed too, the `role` event comes first.
   */
  | { readonly type: "leader"; readonly term: Term; readonly leaderId: NodeId }
  /** This node starts a campaign. `term` is its term before the campaign. */
  | {
      readonly type: "campaign";
      readonly kind: "timeout" | "transfer";
      readonly ballot: Ballot;
      readonly term: Term;
    }
  /** A campaign was due or requested, but this node did not start it. */
  | { readonly type: "campaignSkipped"; readonly obstacle: CampaignObstacle; readonly term: Term }
  /** A vote request is sent to one voter. */
  | {
      readonly type: "voteRequested";
      readonly ballot: Ballot;
      readonly term: Term;
      readonly voter: NodeId;
    }
  /** This node granted or rejected a vote. `votedFor` is the previous value. */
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
  /** A vote request was ignored because the leader's lease lasts for `remainingTicks`. */
  | {
      readonly type: "inLease";
      readonly message: RequestVote | PreVote;
      readonly remainingTicks: number;
    }
  /** A candidate counted a vote response, including its own. */
  | {
      readonly type: "voteCounted";
      readonly ballot: Ballot;
      readonly term: Term;
      readonly voter: NodeId;
      readonly granted: boolean;
      readonly grantedCount: number;
      readonly rejectedCount: number;
    }
  /** The leader had no contact with a quorum for an election timeout and steps down. */
  | { readonly type: "quorumLost"; readonly term: Term }
  /** For an election timeout, the leader could not move a vote to the directory of `peer`. */
  | {
      readonly type: "voteMoveBlocked";
      readonly peer: NodeId;
      readonly waitsFor: "address" | "quorum";
    }
  /**
   * Storage or the state machine completed nothing for `stallTimeouts`. Until it does, this node
   * neither leads nor campaigns.
   */
  | { readonly type: "stalled"; readonly part: StallingPart; readonly term: Term }
  /** Progress of a leadership transfer. After `timeoutNow`, `target` may win at any time. */
  | {
      readonly type: "transfer";
      readonly phase: "started" | "repeated" | "replaced" | "timeoutNow" | "aborted" | "rejected";
      readonly term: Term;
      readonly target: NodeId;
    };

/** Log replication. */
export type ReplicationEvent =
  /** Entries were added to this node's log; they are not durable yet. */
  | { readonly type: "append"; readonly entries: readonly Entry[] }
  /**
   * Another leader's entries replace the local ones from `index` on. `durableIndex` is the previous
   * value.
   */
  | {
      readonly type: "truncate";
      readonly index: Index;
      readonly existingTerm: Term;
      readonly newTerm: Term;
      readonly durableIndex: Index;
      readonly lastIndex: Index;
    }
  /** The commit index advanced to `index`. */
  | { readonly type: "commit"; readonly index: Index; readonly term: Term }
  /**
   * A follower rejected an append. Its term at `prevLogIndex` is `ownTerm`, or -1 if it has no such
   * entry.
   */
  | {
      readonly type: "appendMismatch";
      readonly leader: NodeId;
      readonly prevLogIndex: Index;
      readonly prevLogTerm: Term;
      readonly ownTerm: Term;
    }
  /** A leader received a follower's rejection of an append. */
  | {
      readonly type: "appendRejected";
      readonly peer: NodeId;
      readonly index: Index;
      readonly hintIndex: Index;
      readonly hintTerm: Term;
    }
  /** Leader only: a follower's replication progress changed. */
  | { readonly type: "progress"; readonly cause: ProgressCause; readonly progress: PeerProgress }
  /**
   * This follower no longer has entries that it acknowledged, because its disk was wiped, truncated
   * or rolled back. It is now recovering: it does not vote, campaign, count towards a quorum or
   * serve linearizable reads until `recovered`.
   */
  | {
      readonly type: "entriesLost";
      readonly leader: NodeId;
      readonly term: Term;
      readonly acknowledgedIndex: Index;
      readonly lastIndex: Index;
    }
  /**
   * The leader's committed entry at `index` contradicts this node's committed log. From now on,
   * also after a restart, the node ignores all messages and serves no reads, votes or proposals.
   */
  | {
      readonly type: "logDiverged";
      readonly leader: NodeId;
      readonly term: Term;
      readonly index: Index;
    }
  /** This node has stored the committed barrier entry at `index`, and votes again. */
  | {
      readonly type: "recovered";
      readonly leader: NodeId;
      readonly term: Term;
      readonly index: Index;
    }
  /** The core or the driver rejected `count` commands, or a membership change. */
  | {
      readonly type: "proposalsDropped";
      readonly rejection: ProposalRejection | "busy";
      readonly count: number;
      readonly term: Term;
    };

/** Membership and snapshots. */
export type MembershipEvent =
  /** The configuration from the entry or snapshot at `index` took effect. */
  | { readonly type: "configuration"; readonly index: Index; readonly configuration: Configuration }
  /**
   * Leader only: a quorum of the new voters has persisted the commit of the change at `index`.
   * Removed nodes are no longer needed, and any minority may fail.
   */
  | { readonly type: "changeConfirmed"; readonly index: Index }
  /** A committed change is invalid. Every node ignores it. */
  | { readonly type: "changeIgnored"; readonly index: Index; readonly reason: string }
  /** The leader appended a membership change. It is not in effect yet. */
  | { readonly type: "changeProposed"; readonly index: Index; readonly change: ConfigurationChange }
  /** The leader rejected a membership change. */
  | {
      readonly type: "changeRejected";
      readonly change: ConfigurationChange;
      readonly rejection: ChangeRejection;
      readonly reason: string;
    }
  /** The leader automatically leaves a joint configuration. */
  | { readonly type: "autoLeave"; readonly index: Index; readonly configuration: Configuration }
  | {
      readonly type: "snapshot";
      /**
       * `fastForwarded`: the log already had the snapshot's last entry. `ignored`: the snapshot was
       * stale or invalid.
       */
      readonly phase: "available" | "restoring" | "restored" | "fastForwarded" | "ignored";
      readonly snapshot: SnapshotMetadata;
    }
  /** The log discarded the entries up to `index`. */
  | { readonly type: "compact"; readonly index: Index };

/**
 * A core event, emitted in order of occurrence. Logs, metrics and test oracles are built on these.
 */
export type TraceEvent =
  /** The first event: the state loaded from storage. */
  | {
      readonly type: "restore";
      readonly hardState: HardState;
      /** May exceed the one in `hardState` if there is a snapshot. */
      readonly commitIndex: Index;
      readonly lastIndex: Index;
      readonly terms: readonly TermRun[];
      readonly configuration: Configuration;
    }
  | ElectionEvent
  | ReplicationEvent
  | MembershipEvent
  /** A message carried a higher term, which this node adopts. */
  | { readonly type: "higherTerm"; readonly message: Message; readonly ownTerm: Term }
  /** A message had no effect. */
  | { readonly type: "drop"; readonly message: Message; readonly reason: DropReason };

/** Called synchronously. Must not throw or call back into the core. */
export type TraceSink = (event: TraceEvent) => void;
