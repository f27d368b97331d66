import type { NodeId } from "@octopii/interfaces";
import { listMembers, type RaftNode, type RaftStatus } from "@octopii/raft";
import type { AdminRequest } from "../../protocol/admin-request.js";
import { CoreError } from "../../types/errors.js";
import type { Member } from "../../types/node-options.js";
import { type LeaderContext, skipOnLeader } from "./skip-entry.js";

/** The deadline, cancellation and precondition of one step. */
interface Limits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
  /** Reject the change if its node is no longer a member when the entry is appended. */
  readonly membersOnly?: boolean;
}

/**
 * Runs an admin operation on the leader. On any other node it fails, usually with Raft's
 * `NOT_LEADER`.
 */
export async function runOnLeader(
  leader: LeaderContext,
  request: Exclude<AdminRequest, { type: "revoke" | "resetTime" }>,
  limits: Limits,
): Promise<void> {
  if (request.type === "skip") return skipOnLeader(leader, request.index, limits);
  if (!("address" in request)) return changeMembers(leader, request, limits);
  const claim = claimAddress(leader, request);
  try {
    await changeMembers(leader, request, limits);
  } finally {
    leader.group.addressBook.claims.delete(claim);
  }
}

async function changeMembers(
  leader: LeaderContext,
  request: Exclude<AdminRequest, { type: "skip" | "revoke" | "resetTime" }>,
  limits: Limits,
): Promise<void> {
  const { raft, addressBook } = leader.group;
  const { id } = request;
  switch (request.type) {
    case "addLearner":
      await raft.addLearner(id, {
        ...limits,
        context: addressBook.encodeChangeContext(request.address),
        keepVote: true,
      });
      return;
    case "addVoter":
      await raft.addVoter(id, { ...limits, ...createChangeContext(leader, id, request.address) });
      return;
    case "promote":
      return promote(raft, id, limits);
    case "demote":
      await raft.addLearner(id, { ...limits, membersOnly: true });
      return;
    case "replace":
      await raft.replaceMember(id, request.newId, {
        ...limits,
        ...createChangeContext(leader, request.newId, request.address),
      });
      return;
    case "remove":
      await raft.removeMember(id, limits);
      return;
    case "updateAddress":
      return updateAddress(raft, id, request.address, limits);
    case "transfer":
      return transfer(raft, id, limits);
  }
}

async function promote(raft: RaftNode<unknown>, id: NodeId, limits: Limits): Promise<void> {
  if (await isAlreadyDone(raft, ({ configuration }) => configuration.voters.includes(id), limits))
    return;
  await raft.addVoter(id, { ...limits, membersOnly: true });
}

async function transfer(raft: RaftNode<unknown>, target: NodeId, limits: Limits): Promise<void> {
  if (
    await isAlreadyDone(
      raft,
      ({ id, transferTarget }) => id === target && transferTarget === 0,
      limits,
    )
  )
    return;
  await raft.transferLeadership(target, limits);
}

/**
 * Whether this node is the leader and the operation is already in effect. A quorum confirms the
 * leadership first, because this node may have been deposed.
 */
async function isAlreadyDone(
  raft: RaftNode<unknown>,
  isDone: (status: RaftStatus) => boolean,
  limits: Limits,
): Promise<boolean> {
  const appearsDone = (status: RaftStatus): boolean => status.role === "leader" && isDone(status);
  if (!appearsDone(raft.status())) return false;
  await raft.readIndex(limits);
  return appearsDone(raft.status());
}

async function updateAddress(
  raft: RaftNode<unknown>,
  id: NodeId,
  address: string,
  limits: Limits,
): Promise<void> {
  const change = {
    type: "updateNode",
    nodeId: id,
    context: new TextEncoder().encode(address),
  } as const;
  await raft.changeMembership(
    { transition: "auto", changes: [change] },
    { ...limits, membersOnly: true },
  );
}

/**
 * Reserves an address for the duration of a membership change. Two members must not share one,
 * because dialing either would reach the same node. A replacement may take over the address of the
 * member it replaces.
 * @returns The claim, which the caller removes when the change has finished.
 */
function claimAddress(
  { group: { raft, addressBook } }: LeaderContext,
  request: Extract<AdminRequest, { readonly address: string }>,
): Member {
  const { id, address } = request;
  const { role, configuration } = raft.status();
  const claim = { id: request.type === "replace" ? request.newId : id, address };
  const allowedHolders = [id, claim.id];
  const members = listMembers(configuration).map((member) => ({
    id: member,
    address: addressBook.getAddress(member),
  }));
  const holder = [...members, ...addressBook.claims].find(
    (other) => !allowedHolders.includes(other.id) && other.address === address,
  );
  if (role === "leader" && holder !== undefined) {
    const message = `Address ${address} belongs to node ${holder.id}. Use another address, or remove or replace node ${holder.id}.`;
    throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
  }
  addressBook.claims.add(claim);
  return claim;
}

/**
 * Returns the change context for a node that becomes a voter. An existing member gets none: its
 * address may change before the promotion, and neither the promotion nor a retry may revert that.
 */
function createChangeContext(
  { group: { raft, addressBook } }: LeaderContext,
  id: NodeId,
  address: string,
): { readonly context?: Uint8Array } {
  const { role, configuration } = raft.status();
  const current = listMembers(configuration).includes(id) ? addressBook.getAddress(id) : null;
  if (current === null) return { context: addressBook.encodeChangeContext(address) };
  if (role !== "leader" || current === address) return {};
  const message = `Node ${id} is already a member at ${current}. Change its address first with updateAddress() or "octopii members move", then make it a voter.`;
  throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
}
