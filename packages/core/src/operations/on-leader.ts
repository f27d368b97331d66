import type { NodeId } from "@octopii/interfaces";
import { membersOf, type RaftNode, type RaftStatus } from "@octopii/raft";
import { CoreError } from "../errors.js";
import type { Member } from "../node/options.js";
import type { OperationRequest } from "./request.js";
import { type Decider, skipOnLeader } from "./skip-entry.js";

/** Deadline and cancellation of one step. */
interface Limits {
  readonly timeoutMs: number;
  readonly signal?: AbortSignal;
}

/** Carries an operation out on the node that leads; on any other it fails with `NOT_LEADER`. */
export async function operateOnLeader(
  decider: Decider,
  request: OperationRequest,
  limits: Limits,
): Promise<void> {
  if (request.type === "skip") return skipOnLeader(decider, request.index, limits);
  if (!("address" in request)) return changeMembers(decider, request, limits);
  const claim = claimAddress(decider, request);
  try {
    await changeMembers(decider, request, limits);
  } finally {
    decider.book.claims.delete(claim);
  }
}

async function changeMembers(
  decider: Decider,
  request: Exclude<OperationRequest, { type: "skip" }>,
  limits: Limits,
): Promise<void> {
  const { raft, book } = decider;
  const { id } = request;
  switch (request.type) {
    case "addLearner":
      await raft.addLearner(id, {
        ...limits,
        context: book.introduce(request.address),
        keepVote: true,
      });
      return;
    case "addVoter":
      await raft.addVoter(id, { ...limits, ...introduction(decider, id, request.address) });
      return;
    case "promote":
      return promote(raft, id, limits);
    case "demote":
      await raft.addLearner(id, { ...limits, membersOnly: true });
      return;
    case "replace":
      await raft.replaceMember(id, request.newId, {
        ...limits,
        ...introduction(decider, request.newId, request.address),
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
  if (await isSoAlready(raft, ({ configuration }) => configuration.voters.includes(id), limits))
    return;
  await raft.addVoter(id, { ...limits, membersOnly: true });
}

async function transfer(raft: RaftNode<unknown>, target: NodeId, limits: Limits): Promise<void> {
  if (
    await isSoAlready(
      raft,
      ({ id, transferTarget }) => id === target && transferTarget === 0,
      limits,
    )
  )
    return;
  await raft.transferLeadership(target, limits);
}

/** Whether this node leads, and finds nothing left to do. It may be a leader of the past, until a quorum says otherwise. */
async function isSoAlready(
  raft: RaftNode<unknown>,
  isDone: (status: RaftStatus) => boolean,
  limits: Limits,
): Promise<boolean> {
  const seemsSo = (status: RaftStatus): boolean => status.role === "leader" && isDone(status);
  if (!seemsSo(raft.status())) return false;
  await raft.readIndex(limits);
  return seemsSo(raft.status());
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
 * Whoever dials one of two members at the same address reaches the other. Who is replaced may leave its own to the newcomer.
 * @returns the claim, which keeps others from being added there meanwhile.
 */
function claimAddress(
  { raft, book }: Decider,
  request: Extract<OperationRequest, { readonly address: string }>,
): Member {
  const { id, address } = request;
  const { role, configuration } = raft.status();
  const claim = { id: request.type === "replace" ? request.newId : id, address };
  const mayHaveIt = [id, claim.id];
  const members = membersOf(configuration).map((member) => ({
    id: member,
    address: book.addressOf(member),
  }));
  const holder = [...members, ...book.claims].find(
    (other) => !mayHaveIt.includes(other.id) && other.address === address,
  );
  if (role === "leader" && holder !== undefined) {
    const message = `Node ${holder.id} is the member at ${address}; give another address, or remove or replace node ${holder.id}.`;
    throw new CoreError("OCTOPII_CORE_CHANGE_REFUSED", message);
  }
  book.claims.add(claim);
  return claim;
}

/**
 * What the log is to say of whoever gets a vote. Nothing of a member: it may move before the vote is given, and is not to be moved back, neither by
 * that nor by a call that is made again.
 */
function introduction(
  { raft, book }: Decider,
  id: NodeId,
  address: string,
): { readonly context?: Uint8Array } {
  const { role, configuration } = raft.status();
  const home = membersOf(configuration).includes(id) ? book.addressOf(id) : null;
  if (home === null) return { context: book.introduce(address) };
  if (role !== "leader" || home === address) return {};
  const message = `Node ${id} is a member at ${home} already; change its address first (updateAddress; octopii members move), and give it a vote there.`;
  throw new CoreError("OCTOPII_CORE_CHANGE_REFUSED", message);
}
