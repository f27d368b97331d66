import { linkSignals } from "@octopii/common";
import type { NodeId, PeerIdentity } from "@octopii/interfaces";
import type { TaskContext } from "@octopii/runtime";
import type { NodeParts } from "../../context/node-parts.ts";
import { getReplica } from "../../options/discovery.ts";
import type { AdminRequest } from "../../protocol/admin-request.ts";
import { CoreError } from "../../types/errors.ts";
import type { Member, NodeConfig } from "../../types/node-options.ts";
import type { VoterGuard } from "./voter-guard.ts";
import { fetchStatus } from "./with-client.ts";

/** An attempt that waits for files ends after this time, to log why and to try other learners. */
const maxFileWaitMs = 60_000;

/** Implements the `autoPromote` option. */
export async function promoteReplicas(
  node: NodeParts,
  voterGuard: VoterGuard,
  { signal, sleep }: TaskContext,
): Promise<void> {
  const { config, logger } = node;
  const { raft, addressBook } = node.group;
  const reported = new Set<NodeId>();
  while (raft.stoppedBy === null) {
    await sleep(config.electionTimeoutMs);
    if (raft.leaderId !== config.id) continue;
    for (const { id, isLearner, recentlyActive, matchIndex } of raft.status().progress) {
      if (!isLearner || !recentlyActive || matchIndex === 0) continue;
      if (addressBook.standings.isDemoted(id)) continue;
      // An operator's `replace` would fail if its new node became a voter meanwhile.
      if ([...addressBook.claims].some((claim) => claim.id === id)) continue;
      const address = addressBook.getAddress(id);
      const listed = findListed(config, id);
      if (listed?.address === address) await promote(node, voterGuard, listed, signal);
      else if (!reported.has(id)) {
        reported.add(id);
        logger.warn({ peer: id, address, listedAddress: listed?.address }, unlistedWarning);
      }
    }
  }
}

const unlistedWarning =
  "Learner not promoted, because this node does not list it at its address; list it, promote it, or demote it to keep it a learner";

/**
 * Returns the member that this node's options list under `id`. The replicated address would prove
 * nothing, because any holder of a node certificate can join with an address of its choice.
 */
function findListed({ discovery, members }: NodeConfig, id: NodeId): Member | undefined {
  return discovery === null ? members.find((one) => one.id === id) : getReplica(discovery, id);
}

/**
 * Makes one attempt to promote a learner, and logs the outcome.
 *
 * An operator may demote the learner while it catches up, or a new leader may have yet to apply a
 * demotion. The promotion would then follow the demotion in the log, and undo it. Raft appends a
 * change only after it has applied the previous one, so applying a demotion cancels the attempt.
 */
async function promote(
  node: NodeParts,
  voterGuard: VoterGuard,
  learner: Member,
  closing: AbortSignal,
): Promise<void> {
  const { logger } = node;
  const { raft, addressBook } = node.group;
  const controller = new AbortController();
  const stopListening = linkSignals(controller, closing);
  addressBook.standings.onDemoted = (id) => {
    if (id === learner.id) controller.abort();
  };
  try {
    await verifyReplica(node, learner, closing);
    // This waits for the learner to catch up, and for the files.
    const { signal } = controller;
    await voterGuard.run(
      { added: learner.id },
      { timeoutMs: maxFileWaitMs, signal },
      (onCaughtUp) => raft.addVoter(learner.id, { membersOnly: true, signal, onCaughtUp }),
    );
    logger.info({ peer: learner.id }, "Learner promoted");
  } catch (error) {
    if (controller.signal.aborted) return;
    logger.warn({ peer: learner.id, error }, "Failed to promote a learner; retrying");
  } finally {
    addressBook.standings.onDemoted = null;
    stopListening();
  }
}

/**
 * Runs an admin operation, and lets a new replica join under a removed ID. With `discovery`,
 * scaling down and up reuses node IDs, but a removed ID has no permission to join. If the caller
 * responds at its replica's address, it has that permission for the duration of `operate`.
 */
export async function withReadmission(
  node: NodeParts,
  { nodeId }: PeerIdentity,
  request: AdminRequest,
  signal: AbortSignal,
  operate: () => Promise<unknown>,
): Promise<unknown> {
  const { permissions } = node;
  const { discovery } = node.config;
  if (discovery === null || request.type !== "addLearner" || request.id !== nodeId)
    return operate();
  const { id, address } = getReplica(discovery, request.id);
  if (permissions.getNodeRole(id) !== "removed" || request.address !== address) return operate();
  await verifyReplica(node, { id, address }, signal);
  permissions.readmitted.add(id);
  try {
    return await operate();
  } finally {
    permissions.readmitted.delete(id);
  }
}

/**
 * Dials the listed address, so that a node certificate alone is not enough to gain a vote or to
 * undo a removal.
 */
async function verifyReplica(
  node: NodeParts,
  { id, address }: Member,
  signal: AbortSignal,
): Promise<void> {
  const response = await fetchStatus(node, address, signal);
  if (typeof response !== "string" && response.id === id) return;
  const cause = typeof response === "string" ? response : `Node ${response.id} runs there.`;
  const message = `Node ${id} does not respond at ${address}. Check the address and its DNS record. Cause: ${cause}`;
  throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
}
