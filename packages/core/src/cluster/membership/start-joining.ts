import type { TaskContext } from "@octopii/runtime";
import type { NodeParts } from "../../context/node-parts.ts";
import type { ClusterCreation } from "./cluster-creation.ts";
import { findCluster } from "./find-cluster.ts";
import { joinCluster } from "./join-cluster.ts";
import { promoteReplicas } from "./promote-replicas.ts";
import type { VoterGuard } from "./voter-guard.ts";
import { withClient } from "./with-client.ts";

/**
 * Starts the background tasks of the options `join`, `discovery` and `autoPromote`.
 * @returns A function that returns the reason why the node has not joined, or null.
 */
export function startJoining(
  node: NodeParts,
  creation: ClusterCreation,
  voterGuard: VoterGuard,
): () => string | null {
  let failure: string | null = null;
  const onFailure = (cause: string | null): void => {
    failure = cause;
  };
  const { seedAddress, discovery, autoPromote } = node.config;
  const spawn = (name: string, run: (task: TaskContext) => Promise<void>): void =>
    void node.dependencies.tasks.spawn(run, { name, onClose: "cancel" });
  if (seedAddress !== null)
    spawn("join", (task) =>
      withClient(node, seedAddress, (client) =>
        joinCluster(node, client, seedAddress, task, onFailure).finally(() => onFailure(null)),
      ),
    );
  if (discovery !== null)
    spawn("discovery", (task) => findCluster(node, creation, discovery, task, onFailure));
  if (autoPromote) spawn("promotion", (task) => promoteReplicas(node, voterGuard, task));
  return () => failure;
}
