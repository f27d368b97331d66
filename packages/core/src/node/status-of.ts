import type { NodeId } from "@octopii/interfaces";
import { membersOf as idsOf, type RaftStatus } from "@octopii/raft";
import type { Halt } from "../replica/halt.js";
import type { MemberStatus, NodeStatus, PeerProgress } from "./status.js";

/** Who knows the members' addresses. */
interface Addresses {
  addressOf(id: NodeId): string | null;
}

/** A node's view of itself. @param raft - undefined for one that was never started. */
export function statusOf(
  { id, cluster, address }: Pick<NodeStatus, "id" | "cluster" | "address">,
  raft: RaftStatus | undefined,
  halted: Halt | null,
  isStopped: boolean,
  book: Addresses,
): NodeStatus {
  return {
    id,
    cluster,
    address,
    role: isStopped ? "stopped" : (raft?.role ?? "stopped"),
    term: raft?.currentTerm ?? 0,
    votedFor: raft?.votedFor ?? 0,
    leaderId: isStopped ? 0 : (raft?.leaderId ?? 0),
    lastIndex: raft?.lastIndex ?? 0,
    commitIndex: raft?.commitIndex ?? 0,
    // To Raft, what a halted replica lets pass counts as applied.
    appliedIndex: halted === null ? (raft?.appliedIndex ?? 0) : halted.index - 1,
    compactedIndex: raft?.compactedIndex ?? 0,
    snapshotIndex: raft?.snapshotIndex ?? 0,
    halted,
    members: raft === undefined ? [] : membersOf(raft, book),
  };
}

/** The members as Raft's status shows them. */
function membersOf({ configuration, progress }: RaftStatus, book: Addresses): MemberStatus[] {
  const { voters, learners } = configuration;
  return idsOf(configuration).map((id): MemberStatus => {
    const membership = voters.includes(id)
      ? "voter"
      : learners.includes(id)
        ? "learner"
        : "leaving";
    return {
      id,
      address: book.addressOf(id),
      membership,
      matchIndex: progress.find((peer) => peer.id === id)?.matchIndex ?? null,
    };
  });
}

/** How far the others are. */
export function progressOf({ id: ownId, lastIndex, progress }: RaftStatus): PeerProgress[] {
  return progress
    .filter(({ id }) => id !== ownId)
    .map(({ id, matchIndex, state, recentlyActive }) => ({
      id,
      matchIndex,
      lag: lastIndex - matchIndex,
      state,
      recentlyActive,
    }));
}
