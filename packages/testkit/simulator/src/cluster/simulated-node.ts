import type { MemberStatus, Node, NodeStatus } from "@octopii/core";
import type { RaftNode } from "@octopii/raft";

/** One member, as seen by a {@link SimulatedNode}. */
export type ListedMember = Omit<MemberStatus, "transports" | "connectionError">;

/** The part of a node's status that the simulator reads. Only core has `alarms` and `files`. */
export interface SimulatedStatus
  extends Pick<
      NodeStatus,
      | "role"
      | "term"
      | "leaderId"
      | "lastIndex"
      | "commitIndex"
      | "appliedIndex"
      | "isRecovering"
      | "cannotUseState"
    >,
    Partial<Pick<NodeStatus, "snapshotIndex" | "compactedIndex" | "alarms" | "files">> {
  readonly members: readonly ListedMember[];
}

/**
 * What faults, admin requests and oracles use of a node. A node of core has all of it, and a
 * standalone server gets it from its `ServiceHost`.
 */
export interface SimulatedNode
  extends Pick<
    Node,
    | "start"
    | "query"
    | "isLeader"
    | "clusterId"
    | "campaign"
    | "snapshot"
    | "addLearner"
    | "addVoter"
    | "demote"
    | "remove"
    | "replaceMember"
    | "transferLeadership"
  > {
  /** A standalone server has none. */
  readonly shippingLane?: Node["shippingLane"];
  /** A standalone server has none. */
  readonly events?: Node["events"];
  /** Only a standalone server has it. A node of core announces its own pauses. */
  readonly expectLeaderPause?: RaftNode<unknown>["expectLeaderPause"];
  status(): SimulatedStatus;
}
