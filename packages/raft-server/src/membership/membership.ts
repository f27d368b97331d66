import { checkArgument } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { listMembers, type RaftNode } from "@octopii/raft";
import { changeRejected } from "@octopii/raft/internal";
import type { AddressBook } from "./address-book.ts";
import { anAddress } from "./address-rule.ts";

/**
 * Membership changes that replicate an address. Call them on the leader. They wait and fail like
 * the methods of `RaftNode`, and with `CHANGE_REJECTED` if another member has the address.
 */
export interface Membership {
  /** Adds a non-voting member. An existing voter keeps its vote. */
  addLearner(id: NodeId, address: string, options?: ChangeOptions): Promise<void>;
  /**
   * Adds a voter once it has caught up, or promotes the learner at `address`.
   *
   * It fails after `requestTimeoutMs` without progress. If `restore()` or `apply()` computes for
   * that long between two chunks or batches, pass `timeoutMs` and raise `stallTimeouts`.
   */
  addVoter(id: NodeId, address: string, options?: VoterOptions): Promise<void>;
  /** Replaces a voter in one joint change. The new node may take over its address. */
  replaceMember(id: NodeId, newId: NodeId, address: string, options?: VoterOptions): Promise<void>;
  /** Records that a member has moved. */
  updateAddress(id: NodeId, address: string, options?: ChangeOptions): Promise<void>;
}

type Node = Omit<RaftNode<unknown>, "propose">;
type ChangeOptions = NonNullable<Parameters<Node["removeMember"]>[1]>;
type VoterOptions = Omit<NonNullable<Parameters<Node["addVoter"]>[1]>, "context">;

/** Returns the membership changes of a node whose state includes `book`. */
export function createMembership(node: Node, book: AddressBook): Membership {
  /**
   * Reserves an address during a change. Two members must not share one, because dialing either
   * would reach the same node.
   */
  async function claim(id: NodeId, address: string, change: () => Promise<unknown>, oldId = id) {
    checkArgument("A membership change", "address", address, anAddress);
    const { role, configuration } = node.status();
    const members = listMembers(configuration).map((id) => ({ id, address: book.getAddress(id) }));
    const holder = [...members, ...book.claims].find(
      (other) => other.id !== id && other.id !== oldId && other.address === address,
    );
    // A follower's view may be outdated. It skips this check, and Raft rejects with `NOT_LEADER`.
    if (role === "leader" && holder !== undefined)
      throw changeRejected(
        "addressConflict",
        `Address ${address} belongs to node ${holder.id}. Use another address, or remove or replace node ${holder.id}.`,
      );
    const own = { id, address };
    book.claims.add(own);
    await change().finally(() => book.claims.delete(own));
  }

  /**
   * Returns the options for a node that becomes a voter. An existing member gets no context: its
   * address may change before the promotion, and neither the promotion nor a retry may revert that.
   */
  function addContext(id: NodeId, address: string, options: VoterOptions = {}): VoterOptions {
    const { role, configuration } = node.status();
    const current = listMembers(configuration).includes(id) ? book.getAddress(id) : null;
    const withContext = { ...options, context: book.encodeChangeContext(address) };
    if (current === null) return withContext;
    if (role !== "leader" || current === address) return options;
    throw changeRejected(
      "addressConflict",
      `Node ${id} is already a member at ${current}. Change its address first with updateAddress() or "octopii members move", then make it a voter.`,
    );
  }

  return {
    addLearner: (id, address, options) =>
      claim(id, address, async () => {
        const context = book.encodeChangeContext(address);
        await node.addLearner(id, { ...options, context, keepVote: true });
      }),
    addVoter: (id, address, options) =>
      claim(id, address, async () => node.addVoter(id, addContext(id, address, options))),
    replaceMember(id, newId, address, options) {
      const replace = async () =>
        node.replaceMember(id, newId, addContext(newId, address, options));
      return claim(newId, address, replace, id);
    },
    updateAddress: (id, address, options) =>
      claim(id, address, () => {
        const change = { type: "updateNode", nodeId: id, context: Buffer.from(address) } as const;
        return node.changeMembership(
          { transition: "auto", changes: [change] },
          { ...options, membersOnly: true },
        );
      }),
  };
}
