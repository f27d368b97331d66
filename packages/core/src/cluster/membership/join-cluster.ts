import { getBackoffMs, getErrorMessage, quoteForShell } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { listMembers, type RaftStatus } from "@octopii/raft";
import type { TaskContext } from "@octopii/runtime";
import type { Client } from "../../client/client.ts";
import type { NodeParts } from "../../context/node-parts.ts";
import { isCoreError } from "../../types/errors.ts";
import type { Member } from "../../types/node-options.ts";
import { type Halt, stateMachineMismatchError } from "../../types/state-machine.ts";
import type { NodeStatus } from "../../types/status.ts";

/** The first and the longest delay between polls of the seed member. */
const pollDelayMs = { initial: 500, max: 10_000 };

/**
 * Stop after the seed has listed this node as a member this many times in a row while its log is
 * still empty. One response is not enough, because a seed that was just partitioned may be stale.
 * Polling indefinitely would undo a later removal of this node.
 */
const maxListings = 4;

/** Log a warning after this many inconclusive responses in a row (about 15 seconds). */
const maxInconclusivePolls = 6;

/**
 * Asks the seed member to add this node as a learner, and retries until it is a member. Does
 * nothing for a node that is already a member or was removed, so a restart does not undo a removal.
 * @param client - A client of `seedAddress`.
 * @param onFailure - Receives the cause after each failed poll, and null after a response.
 */
export async function joinCluster(
  node: NodeParts,
  client: Client,
  seedAddress: string,
  { signal, sleep }: TaskContext,
  onFailure: (cause: string | null) => void,
): Promise<void> {
  const { config, dependencies, logger } = node;
  const { raft, addressBook } = node.group;
  let listings = 0;
  let inconclusivePolls = 0;
  let wasHalted = false;
  /** The seed's commit index in its previous response. */
  let committed: number | null = null;
  for (
    let retries = 0;
    raft.stoppedBy === null && !listMembers(raft.status().configuration).includes(config.id);
  ) {
    try {
      const status = await client.status(seedAddress, { signal });
      onFailure(null);
      const mismatch = findSeedError(status, dependencies.stateMachine.name);
      if (mismatch !== null) return raft.fail(mismatch);
      if (status.halted !== null && !wasHalted)
        logger.warn({ seedAddress }, describeHaltedSeed(seedAddress, status.halted));
      wasHalted = status.halted !== null;
      const isRemoved = addressBook.standings.isRemoved(config.id);
      let state = getJoinState(status, committed, config.id, { ...raft.status(), isRemoved });
      committed = status.commitIndex;
      if (state === "absent") {
        await client.addLearner(config.id, config.address, { signal });
        state = "listed";
      }
      if (state === "removed") logger.warn({ seedAddress }, removedMessage(config));
      listings = state === "listed" ? listings + 1 : 0;
      if (listings === maxListings) logger.warn({ seedAddress }, notContactedMessage(config));
      inconclusivePolls = state === "unknown" ? inconclusivePolls + 1 : 0;
      if (inconclusivePolls === maxInconclusivePolls)
        logger.warn({ seedAddress }, staleSeedMessage(seedAddress));
      if (state === "member" || state === "removed" || listings === maxListings) return;
    } catch (error) {
      if (signal.aborted) return;
      if (isCoreError(error) && error.details.role === "removed")
        return logger.warn({ seedAddress }, removedMessage(config));
      const cause = `Failed to join the cluster through ${seedAddress}; retrying: ${getErrorMessage(error)}`;
      logger.warn({ seedAddress, error }, cause);
      onFailure(cause);
    }
    await sleep(getBackoffMs(retries++, pollDelayMs.initial, pollDelayMs.max));
  }
}

/**
 * Derives this node's membership state from the seed's status:
 * - `member`: it is listed, and has a log or knows a leader.
 * - `listed`: it is listed, but no leader has contacted it yet.
 * - `absent`: it has never been a member and should ask to be added.
 * - `removed`: it was a member and has been removed.
 * - `unknown`: the seed's status may be stale.
 * @param committed - The seed's commit index in its previous response; null on the first poll.
 * @param own - This node's status, and whether it has applied its own removal.
 */
export function getJoinState(
  {
    members,
    leaderId,
    appliedIndex,
    commitIndex,
  }: Pick<NodeStatus, "members" | "leaderId" | "appliedIndex" | "commitIndex">,
  committed: number | null,
  id: NodeId,
  own: Pick<RaftStatus, "lastIndex" | "leaderId"> & { readonly isRemoved: boolean },
): "member" | "listed" | "removed" | "absent" | "unknown" {
  // A seed that has just started or is partitioned has an old member list, from which this node
  // could wrongly conclude that it was removed. Trust the list only if the seed has a leader and
  // has applied its committed entries. Under load it always lags its current commit index, so
  // compare with the one in its previous response.
  const isCurrent = leaderId !== 0 && appliedIndex >= (committed ?? commitIndex);
  if (members.some((member) => member.id === id)) {
    // The log stays empty while the leader is still sending a large snapshot.
    if (own.lastIndex > 0 || own.leaderId !== 0) return "member";
    return isCurrent ? "listed" : "unknown";
  }
  if (own.lastIndex === 0) return "absent";
  // Only members receive log entries, so this node was added. Its log may still end before that
  // entry, as it does after the first snapshot, and a seed that is equally far behind does not list
  // it. Only the node's own record therefore shows a removal. If the node has missed that entry,
  // the seed reports the removal by refusing the call.
  return own.isRemoved && isCurrent && appliedIndex >= own.lastIndex ? "removed" : "unknown";
}

/** Returns the quoted command with which an operator adds a node. */
export function formatAddCommand({ id, address }: Member): string {
  return `"octopii members add ${id} ${quoteForShell(address, "ADDRESS")}"`;
}

function removedMessage(own: Member): string {
  return `This node appears to have been removed from the cluster and will not rejoin. To add it back, run ${formatAddCommand(own)} or call addLearner().`;
}

function notContactedMessage(own: Member): string {
  return `Node ${own.id} is a cluster member, but the leader has not contacted it. Check that the other members can reach ${own.address}. If they have another address for it, call updateAddress() or run ${formatAddCommand(own)}.`;
}

/** Returns an error if a member runs another state machine than `own`. */
export function findSeedError(
  { address, stateMachine }: NodeStatus,
  own: string | undefined,
): Error | null {
  const name = stateMachine ?? undefined;
  if (name === own) return null;
  const remedy = "Start the node with the cluster's state machine";
  return stateMachineMismatchError(`Cannot join: ${address} runs`, name, own, remedy);
}

function describeHaltedSeed(seedAddress: string, { index, reason }: Halt): string {
  return `Joining through a halted member: ${seedAddress} has halted at entry ${index}: ${reason}`;
}

function staleSeedMessage(seedAddress: string): string {
  return `Still waiting to join the cluster: ${seedAddress} has no leader or has not applied its committed entries, so its member list may be stale. If "octopii status" does not show it recovering, join through another member.`;
}
