import type { NodeId } from "@octopii/interfaces";
import { type Index, listMembers, type RaftNode, type RaftStatus } from "@octopii/raft";
import type { VoterGuard } from "../../cluster/membership/voter-guard.js";
import type { NodeParts } from "../../context/node-parts.js";
import type { AdminRequest } from "../../protocol/admin-request.js";
import { encodeSkip } from "../../protocol/envelope.js";
import { statusMethod } from "../../protocol/methods.js";
import type { AttemptLimits } from "../../protocol/retry.js";
import { unwrapResult } from "../../replication/apply-result.js";
import type { ReplicatedStateMachine } from "../../replication/replicated-state-machine.js";
import { CoreError } from "../../types/errors.js";

/**
 * How long to wait for another member's status, so that a member that is down does not block a
 * skip.
 */
const statusTimeoutMs = 1_000;

/**
 * Runs an admin operation on the leader. On any other node it fails, usually with Raft's
 * `NOT_LEADER`.
 */
export async function runOnLeader(
  leader: NodeParts & { readonly voterGuard: VoterGuard },
  request: Exclude<
    AdminRequest,
    { type: "revoke" | "resetTime" | "claimBackup" | "turnOffBackup" }
  >,
  limits: AttemptLimits,
): Promise<void> {
  if (request.type === "skip") return skipOnLeader(leader, request.index, limits);
  const { membership, voterGuard } = leader;
  const { raft } = leader.group;
  const { id } = request;
  switch (request.type) {
    case "addLearner":
    case "updateAddress":
      return membership[request.type](id, request.address, limits);
    case "addVoter":
      return voterGuard.run({ added: id }, limits, (onCaughtUp) =>
        membership.addVoter(id, request.address, { ...limits, onCaughtUp }),
      );
    case "replace":
      return voterGuard.run({ added: request.newId, removed: id }, limits, (onCaughtUp) =>
        membership.replaceMember(id, request.newId, request.address, { ...limits, onCaughtUp }),
      );
    case "promote":
      if (
        await isAlreadyDone(raft, ({ configuration }) => configuration.voters.includes(id), limits)
      )
        return;
      return voterGuard.run({ added: id }, limits, (onCaughtUp) =>
        raft.addVoter(id, { ...limits, membersOnly: true, onCaughtUp }),
      );
    case "demote":
      return voterGuard.run({ removed: id }, limits, async (waitForFiles) =>
        raft.addLearner(id, { ...(await waitForFiles()), membersOnly: true }),
      );
    case "remove":
      return voterGuard.run({ removed: id }, limits, async (waitForFiles) =>
        raft.removeMember(id, await waitForFiles()),
      );
    case "transfer":
      return transfer(raft, id, limits);
  }
}

async function transfer(
  raft: RaftNode<unknown>,
  target: NodeId,
  limits: AttemptLimits,
): Promise<void> {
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
  limits: AttemptLimits,
): Promise<boolean> {
  const appearsDone = (status: RaftStatus): boolean => status.role === "leader" && isDone(status);
  if (!appearsDone(raft.status())) return false;
  await raft.readIndex(limits);
  return appearsDone(raft.status());
}

/**
 * Appends a skip entry for `index`. The leader must have halted at that entry, and no reachable
 * member may have applied it: if one member can apply it, the others can be fixed to do so, and no
 * command needs to be lost.
 */
async function skipOnLeader(leader: NodeParts, index: Index, limits: AttemptLimits): Promise<void> {
  const { raft, stateMachine } = leader.group;
  const { id, role, configuration } = raft.status();
  if (role !== "leader")
    throw new CoreError(
      "OCTOPII_UNAVAILABLE",
      "Only the leader can skip an entry, and no leader is known.",
    );
  if (stateMachine.hooks !== undefined)
    throw rejectedError(
      "the later entries of a typed state machine are changes that assume this one. Replace the nodes that have halted, or restore a backup if all have",
    );
  if (stateMachine.skipped.has(index)) return;
  if (stateMachine.halt?.index !== index)
    throw rejectedError(
      `the leader, node ${id}, has not halted at entry ${index}${describeHalt(stateMachine)}`,
    );
  const others = listMembers(configuration).filter((member) => member !== id);
  const applied = await Promise.all(
    others.map((member) => fetchAppliedIndex(leader, member, limits)),
  );
  const healthy = others.filter((_, i) => (applied[i] as Index) >= index);
  if (healthy.length > 0) {
    throw rejectedError(
      `node ${healthy.join(" and ")} applied entry ${index} successfully. Find out how the halted nodes differ, then restart them`,
    );
  }
  unwrapResult(await raft.propose(encodeSkip(index), limits));
}

function describeHalt({ halt }: ReplicatedStateMachine): string {
  return halt === null ? "" : `, but at entry ${halt.index}`;
}

const rejectedError = (why: string): CoreError =>
  new CoreError("OCTOPII_CORE_CHANGE_REJECTED", `Cannot skip the entry: ${why}.`);

/** Returns the member's applied index, or 0 if it does not respond. */
async function fetchAppliedIndex(
  { memberCalls }: NodeParts,
  member: NodeId,
  { timeoutMs, signal }: AttemptLimits,
): Promise<Index> {
  const options = {
    timeoutMs: Math.min(statusTimeoutMs, timeoutMs),
    ...(signal !== undefined && { signal }),
  };
  try {
    return (await memberCalls.callNow(member, statusMethod, undefined, options)).appliedIndex;
  } catch {
    signal?.throwIfAborted();
    return 0;
  }
}
