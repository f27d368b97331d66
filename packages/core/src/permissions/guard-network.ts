import type { Clock, NodeId } from "@octopii/interfaces";
import type { Message, PeerNetwork } from "@octopii/raft";
import type { NodeStatus } from "../types/status.js";
import type { Permissions } from "./permissions.js";

/** Requests the status of another member. */
export type FetchStatus = (member: NodeId) => Promise<NodeStatus>;

/** The shortest interval between two rounds of status requests. */
const pollIntervalMs = 250;

/**
 * Wraps a network to drop the Raft messages and snapshots of nodes that are not members.
 *
 * A node that is behind may have missed the entry that added the current leader. While it has no
 * leader, it therefore also accepts the members in the newer status of one of its voters.
 * @param nonMemberDelayMs - How long it must be without a leader before it accepts a node that no
 *   voter lists, because all of its voters may have been replaced. Longer than an election. This
 *   never applies to a removed node.
 */
export function guardNetwork(
  network: PeerNetwork,
  permissions: Permissions,
  clock: Clock,
  nonMemberDelayMs: number,
  fetchStatus: FetchStatus,
): PeerNetwork {
  let leaderlessSince: number | null = null;
  let nextPollAt = Number.NEGATIVE_INFINITY;
  let newest: Pick<NodeStatus, "appliedIndex" | "members"> = { appliedIndex: 0, members: [] };
  const getLeaderId = (): NodeId => permissions.group?.raft.leaderId ?? 0;
  const record = (status: NodeStatus): void => {
    if (status.appliedIndex > newest.appliedIndex && Array.isArray(status.members)) newest = status;
  };
  const poll = (voters: readonly NodeId[]): void => {
    if (clock.now() < nextPollAt) return;
    nextPollAt = clock.now() + pollIntervalMs;
    // After a failure, the sender's next message starts another round.
    void Promise.allSettled(voters.map(async (voter) => record(await fetchStatus(voter))));
  };
  const isAccepted = (from: NodeId): boolean => {
    const leaderId = getLeaderId();
    const role = permissions.getNodeRole(from);
    leaderlessSince = leaderId === 0 ? (leaderlessSince ?? clock.now()) : null;
    if (role === "member" || from === leaderId) return true;
    if (leaderlessSince === null) return false;
    const own = permissions.group?.raft.status();
    // A node that is joining has no voters.
    if (own === undefined || own.configuration.voters.length === 0) return role !== "removed";
    if (newest.appliedIndex > own.commitIndex && newest.members.some(({ id }) => id === from))
      return true;
    poll(own.configuration.voters.filter((id) => id !== own.id));
    return role !== "removed" && clock.now() - leaderlessSince >= nonMemberDelayMs;
  };
  // A PreVote changes no state, and the response informs a node that missed its removal. But a node
  // without a leader would adopt the commit index in it.
  const isHarmless = ({ type }: Message): boolean => type === "PreVote" && getLeaderId() !== 0;
  return {
    send: (to, messages) => network.send(to, messages),
    sendSnapshot: (to, message, chunks, signal) =>
      network.sendSnapshot(to, message, chunks, signal),
    attach: (group, receiver) =>
      network.attach(group, {
        receive: (from, messages) =>
          receiver.receive(from, isAccepted(from) ? messages : messages.filter(isHarmless)),
        receiveSnapshot: async (from, message, chunks) => {
          if (!isAccepted(from))
            throw new Error(`Snapshot rejected: node ${from} is not a member of the cluster.`);
          await receiver.receiveSnapshot(from, message, chunks);
        },
        unreachable: (peer, isRefused) => receiver.unreachable(peer, isRefused),
      }),
  };
}
