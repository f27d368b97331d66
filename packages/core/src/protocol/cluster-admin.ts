import type { NodeId } from "@octopii/interfaces";
import type { CallOptions } from "../types/call-options.js";
import type { AdminRequest } from "./admin-request.js";

/**
 * What an operator has a cluster do. Whoever is asked passes it on to the leader, waiting through an election if need be. Each resolves when
 * it is in effect. All throw {@link CoreError}: `CHANGE_REFUSED` if the membership cannot change like that, or not now, and nothing was changed;
 * `UNAVAILABLE`, `TIMEOUT`, with an `outcome` of `unknown` where it may have happened: {@link NodeStatus.members} shows.
 */
export interface ClusterAdmin {
  /**
   * Adds a member without a vote: it receives the log. The node itself is started apart, with the option `join`. One that is a member already is
   * reached at `address` from now on, and keeps its vote if it has one: see {@link demote}.
   * @param address - where the others reach it: `host:port`. Here and below it is refused if another member has it.
   */
  addLearner(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  /**
   * Gives a member a vote: adds it as a learner if it is none yet, waits until it has caught up, and promotes it. A newcomer that needs a large
   * snapshot takes longer than a call by default: give `timeoutMs`. After a `TIMEOUT` it goes on as a learner, and {@link promote} completes it.
   * Refused for one that is a member at another address: see {@link updateAddress}.
   */
  addVoter(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  /**
   * Gives a learner its vote once it has caught up: it has received and applied, within about an election timeout, all that the
   * leader held. Refused after ten rounds in which it did not; give `timeoutMs` where the state is large. Done already for a member that votes.
   * Source: Raft thesis section 4.2.1.
   */
  promote(id: NodeId, options?: CallOptions): Promise<void>;
  /** Takes a member's vote; it still receives the log. Refused for the only voter. */
  demote(id: NodeId, options?: CallOptions): Promise<void>;
  /** Puts a new member in the place of an old one, once it has caught up. It may have the old one's address. Refused as by {@link addVoter}. */
  replaceMember(
    oldId: NodeId,
    newId: NodeId,
    address: string,
    options?: CallOptions,
  ): Promise<void>;
  /**
   * Takes a member out, which may be switched off when the call has succeeded. Refused if those that stay could not commit anything. One that
   * leads hands leadership over.
   */
  remove(id: NodeId, options?: CallOptions): Promise<void>;
  /** A member is reached at another address from now on: every member learns it through the log, and dials it there. */
  updateAddress(id: NodeId, address: string, options?: CallOptions): Promise<void>;
  /** Hands leadership to a voter; resolves when it leads. @throws {CoreError} `TRANSFER_FAILED`. */
  transferLeadership(id: NodeId, options?: CallOptions): Promise<void>;
  /**
   * Has every replica leave out an entry at which all have halted, because the state machine throws there. That is a decision in the log: whoever
   * restarts, joins later, or gets a snapshot keeps to it. Resolves when the leader applies again. Refused for an entry that any member within
   * reach has applied. Done already for one that was skipped.
   * @param index - as {@link NodeStatus.halted} names it.
   */
  skipEntry(index: number, options?: CallOptions): Promise<void>;
}

/** {@link ClusterAdmin} for whoever knows how to have a request carried out. */
export abstract class AdminBase implements ClusterAdmin {
  protected abstract operate(request: AdminRequest, options: CallOptions): Promise<void>;

  addLearner(id: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "addLearner", id, address }, options);
  }

  addVoter(id: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "addVoter", id, address }, options);
  }

  promote(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "promote", id }, options);
  }

  demote(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "demote", id }, options);
  }

  replaceMember(
    oldId: NodeId,
    newId: NodeId,
    address: string,
    options: CallOptions = {},
  ): Promise<void> {
    return this.operate({ type: "replace", id: oldId, newId, address }, options);
  }

  remove(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "remove", id }, options);
  }

  updateAddress(id: NodeId, address: string, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "updateAddress", id, address }, options);
  }

  transferLeadership(id: NodeId, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "transfer", id }, options);
  }

  skipEntry(index: number, options: CallOptions = {}): Promise<void> {
    return this.operate({ type: "skip", index }, options);
  }
}
