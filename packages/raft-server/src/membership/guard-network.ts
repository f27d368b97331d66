import type { NodeId } from "@octopii/interfaces";
import type { Message, PeerNetwork } from "@octopii/raft";
import type { Bootstrapper } from "../bootstrap/bootstrapper.ts";
import type { MemberParts } from "../member/member-parts.ts";
import { fetchMemberList, type MemberList } from "./member-list.ts";

/** The member's view of its cluster. */
export type ClusterView = Pick<Bootstrapper, "clusterId" | "onOtherCluster">;

/** The shortest interval between two rounds of requests for the voters' member lists. */
const pollIntervalMs = 250;

/**
 * Decides whose Raft messages count.
 *
 * A certificate proves a node's ID, but not that it is a member. Raft follows any sender with a
 * higher term, so a node that was removed or never added could overwrite the log. A node that has a
 * leader therefore accepts only that leader and the members of its own configuration.
 *
 * That configuration may be outdated: the node may have missed the entry that added the current
 * leader, and would then reject the only node that can send it that entry. While it has no leader,
 * it therefore also accepts the members that one of its voters has applied since. All of those
 * voters may have been replaced, so after a delay it accepts any node that was not removed.
 */
export class SenderGuard {
  readonly #member: MemberParts;
  readonly #cluster: ClusterView;
  /** The delay before a node that no voter lists is accepted. */
  readonly #nonMemberDelayMs: number;
  /** The time of the first message since the node last had a leader. */
  #leaderlessSince: number | null = null;
  #nextPollAt = Number.NEGATIVE_INFINITY;
  #newest: MemberList = { appliedIndex: 0, members: [] };

  constructor(member: MemberParts, cluster: ClusterView) {
    this.#member = member;
    this.#cluster = cluster;
    // An ordinary election is over within five election timeouts.
    this.#nonMemberDelayMs = 5 * member.config.electionTimeoutMs;
  }

  accepts(from: NodeId): boolean {
    const { raft, clock, peers } = this.#member;
    // A node without a cluster ID adopts that of its next peer. If it already had entries by then,
    // it could carry them into another cluster.
    if (this.#cluster.clusterId === 0) return false;
    const { leaderId } = raft;
    if (leaderId === 0) this.#leaderlessSince ??= clock.now();
    else this.#leaderlessSince = null;
    if (from === leaderId || raft.isMember(from)) return true;
    if (this.#leaderlessSince === null) return false;
    const { id, commitIndex, configuration } = raft.status();
    // A node that is joining has no configuration yet, so any node may be its leader.
    if (configuration.voters.length === 0) return !peers.isRemoved(from);
    // A voter's list counts only if it is newer than everything that this node has committed.
    if (this.#newest.appliedIndex > commitIndex && this.#newest.members.includes(from)) return true;
    this.#poll(configuration.voters.filter((voter) => voter !== id));
    return !peers.isRemoved(from) && clock.now() - this.#leaderlessSince >= this.#nonMemberDelayMs;
  }

  /** Returns the messages of a sender that may reach Raft. */
  filter(from: NodeId, messages: readonly Message[]): readonly Message[] {
    if (this.accepts(from)) return messages;
    const { raft, peers } = this.#member;
    // `isCurrent` holds only on a leader that is the only voter. Such a node has made every
    // membership change itself, so no other leader can exist. If an unknown one sends heartbeats,
    // this directory may be a copy from before the cluster grew. Any node certificate can send
    // them, so they are reported, and do not stop this node.
    const isLeading = messages.some(({ type }) => type === "Heartbeat");
    if (isLeading && raft.isCurrent && !peers.isRemoved(from)) this.#cluster.onOtherCluster(from);
    // A node that missed its own removal learns of it from the response to its PreVote, which
    // changes no state on a node that has a leader. A node without one would adopt the commit index
    // in the message.
    return raft.leaderId === 0 ? [] : messages.filter(({ type }) => type === "PreVote");
  }

  #poll(voters: readonly NodeId[]): void {
    const now = this.#member.clock.now();
    if (now < this.#nextPollAt) return;
    this.#nextPollAt = now + pollIntervalMs;
    // A failed request needs no retry here, because the sender's next message starts another round.
    void Promise.allSettled(voters.map((voter) => this.#fetch(voter)));
  }

  async #fetch(voter: NodeId): Promise<void> {
    const { peers, scheduler } = this.#member;
    const list = await fetchMemberList(
      peers.connectionTo(voter),
      scheduler,
      this.#nonMemberDelayMs,
    );
    if (list !== null && list.appliedIndex > this.#newest.appliedIndex) this.#newest = list;
  }
}

/**
 * Wraps a network to drop the messages and snapshots that the guard does not accept.
 * @param getGuard - Returns null while the member is starting, which drops everything.
 */
export function guardNetwork(
  network: PeerNetwork,
  getGuard: () => SenderGuard | null,
): PeerNetwork {
  return {
    send: (to, messages) => network.send(to, messages),
    sendSnapshot: (to, message, chunks, signal) =>
      network.sendSnapshot(to, message, chunks, signal),
    attach: (group, receiver) =>
      network.attach(group, {
        receive: (from, messages) =>
          receiver.receive(from, getGuard()?.filter(from, messages) ?? []),
        receiveSnapshot: async (from, message, chunks) => {
          if (!getGuard()?.accepts(from))
            throw new Error(`Snapshot rejected: node ${from} is not a member of the cluster.`);
          await receiver.receiveSnapshot(from, message, chunks);
        },
        unreachable: (peer, isRefused) => receiver.unreachable(peer, isRefused),
      }),
  };
}
