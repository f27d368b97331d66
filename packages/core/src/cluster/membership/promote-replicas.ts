import type { NodeId, PeerIdentity } from "@octopii/interfaces";
import type { TaskContext } from "@octopii/runtime";
import { getReplica } from "../../options/discovery.js";
import type { AdminRequest } from "../../protocol/admin-request.js";
import { CoreError } from "../../types/errors.js";
import type { DiscoveryConfig } from "../../types/node-options.js";
import { type DiscoveryDependencies, fetchStatus } from "./probe-replicas.js";

/** While this node leads, promotes each replica that is a learner once it has caught up. */
export async function promoteReplicas(
  deps: DiscoveryDependencies,
  discovery: DiscoveryConfig,
  sleep: TaskContext["sleep"],
): Promise<void> {
  const { config, dependencies } = deps.context;
  const { raft, addressBook } = deps.running.group;
  while (raft.stoppedBy === null) {
    await sleep(config.electionTimeoutMs);
    if (raft.leaderId !== config.id) continue;
    for (const { id, isLearner, recentlyActive, matchIndex } of raft.status().progress) {
      if (!isLearner || !recentlyActive || matchIndex === 0) continue;
      if (addressBook.getAddress(id) !== getReplica(discovery, id).address) continue;
      try {
        await verifyReplica(deps, discovery, id);
        // This waits for the learner to catch up.
        await raft.addVoter(id, { membersOnly: true, signal: deps.signal });
        dependencies.logger.info({ peer: id }, "Learner promoted");
      } catch (error) {
        if (deps.signal.aborted) return;
        dependencies.logger.warn({ peer: id, error }, "Failed to promote a learner; retrying");
      }
    }
  }
}

/** Implements `Joining.withReadmission`. */
export async function withReadmission(
  deps: DiscoveryDependencies,
  { nodeId }: PeerIdentity,
  request: AdminRequest,
  operate: () => Promise<unknown>,
): Promise<unknown> {
  const { permissions } = deps.running;
  const { discovery } = deps.context.config;
  if (discovery === null || request.type !== "addLearner" || request.id !== nodeId)
    return operate();
  const { id, address } = getReplica(discovery, request.id);
  if (permissions.getNodeRole(id) !== "removed" || request.address !== address) return operate();
  await verifyReplica(deps, discovery, id);
  permissions.readmitted.add(id);
  try {
    return await operate();
  } finally {
    permissions.readmitted.delete(id);
  }
}

/**
 * Dials the replica's name, so that a node certificate alone is not enough to gain a vote or to
 * undo a removal.
 */
async function verifyReplica(
  deps: DiscoveryDependencies,
  discovery: DiscoveryConfig,
  id: NodeId,
): Promise<void> {
  const { address } = getReplica(discovery, id);
  const response = await fetchStatus(deps, address);
  if (typeof response !== "string" && response.id === id) return;
  const cause = typeof response === "string" ? response : `Node ${response.id} runs there.`;
  const message = `Node ${id} does not respond at ${address}. Check its DNS record. Cause: ${cause}`;
  throw new CoreError("OCTOPII_CORE_CHANGE_REJECTED", message);
}
