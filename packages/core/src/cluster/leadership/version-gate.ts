import type { NodeId } from "@octopii/interfaces";
import type { NodeParts } from "../../context/node-parts.ts";
import type { RaftGroup } from "../../replication/raft-group.ts";
import type { Feature } from "../../types/feature.ts";
import { Handover } from "./handover.ts";

/**
 * Returns the running voters that would accept commands as the leader, while this node would refuse
 * them. They run the previous release, which still has code for the cluster's version.
 */
export function listAbleVoters(group: RaftGroup): NodeId[] {
  if (!group.isBelowMinVersion) return [];
  const { voters } = group.raft.status().configuration;
  const unusable = group.listOlderMembers(group.minVersion);
  // Without such a member, the version is about to rise.
  if (unusable.length === 0) return [];
  return group
    .listOlderMembers(group.minVersion + 1)
    .filter((member) => voters.includes(member) && !unusable.includes(member));
}

/**
 * Handles a node that was upgraded before its cluster had reached the node's lowest version. It
 * logs which members hold the version back, and gives the leadership to a voter that can still
 * serve.
 *
 * The node keeps standing for election. Once all running members are upgraded, one of them has to
 * lead, so that an operator can remove the others.
 */
export function watchVersionGate(node: NodeParts): Feature {
  const { config, group, logger } = node;
  let isRunning = false;
  let reported: string | undefined;
  async function check(): Promise<void> {
    // A node that has not replayed its log yet shows an earlier version than the cluster has.
    await group.raft.readIndex({ timeoutMs: config.electionTimeoutMs });
    const reason = group.describeVersionProblem();
    if (reason === undefined || group.listOlderMembers(group.minVersion).length === 0) return;
    if (reason !== reported) logger.warn({ reason }, "The cluster is too old for this node");
    reported = reason;
    const able = listAbleVoters(group);
    if (able.length > 0)
      await new Handover(node, { isEligible: (voter) => able.includes(voter) }).run();
  }
  return {
    runRound() {
      if (isRunning || !group.isBelowMinVersion) return;
      isRunning = true;
      void check()
        .catch((error: unknown) => logger.debug({ error }, "Cluster version was not confirmed"))
        .finally(() => {
          isRunning = false;
        });
    },
  };
}
