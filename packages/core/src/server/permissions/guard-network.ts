import type { Clock, NodeId } from "@octopii/interfaces";
import type { Message, PeerNetwork } from "@octopii/raft";
import type { Permissions } from "./permissions.js";

/**
 * Wraps a network to drop the Raft messages and snapshots of nodes that are not members.
 *
 * A node that is behind cannot distinguish such a sender from a leader that was added by an entry
 * it has missed. It therefore accepts its current leader, and any non-member while it has no
 * leader.
 * @param removedDelayMs - How long it must be without a leader before it also accepts a removed
 *   node, which may have been added again. Longer than an election, so that an ordinary failover
 *   gives a removed node no opportunity.
 */
export function guardNetwork(
  network: PeerNetwork,
  permissions: Permissions,
  clock: Clock,
  removedDelayMs: number,
): PeerNetwork {
  let leaderlessSince: number | null = null;
  const getLeaderId = (): NodeId => permissions.group?.raft.leaderId ?? 0;
  const isAccepted = (from: NodeId): boolean => {
    const leaderId = getLeaderId();
    if (leaderId !== 0) {
      leaderlessSince = null;
      return from === leaderId || permissions.getNodeRole(from) === "member";
    }
    leaderlessSince ??= clock.now();
    return (
      permissions.getNodeRole(from) !== "removed" || clock.now() - leaderlessSince >= removedDelayMs
    );
  };
  // These change no state, and the responses inform a node that missed its removal. A node without
  // a leader would adopt the commit index in a PreVote.
  const isHarmless = ({ type }: Message): boolean =>
    type === "ForwardProposals" || (type === "PreVote" && getLeaderId() !== 0);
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
        unreachable: (peer) => receiver.unreachable(peer),
      }),
  };
}
