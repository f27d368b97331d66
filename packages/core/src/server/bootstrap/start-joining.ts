import type { TaskContext } from "../../runtime/task.js";
import type { NodeContext, RunningNode } from "../node-context.js";
import { findCluster } from "./find-cluster.js";
import { joinCluster } from "./join-cluster.js";
import { promoteReplicas } from "./promote-replicas.js";

/**
 * Starts the background task of the `join` or `discovery` option, if one is set.
 * @param onFailure - Receives the reason why the node has not joined, or null.
 */
export function startJoining(
  context: NodeContext,
  running: RunningNode,
  onFailure: (cause: string | null) => void,
): void {
  const { seedAddress, discovery } = context.config;
  const spawn = (name: string, run: (task: TaskContext) => Promise<void>): void =>
    void context.dependencies.tasks.spawn(run, { name, onClose: "cancel" });
  if (seedAddress !== null)
    spawn("join", (task) => joinCluster(context, running, seedAddress, task, onFailure));
  if (discovery !== null)
    spawn("discovery", async ({ signal, sleep }) => {
      const host = { context, running, signal };
      await findCluster(host, discovery, sleep, onFailure);
      await promoteReplicas(host, discovery, sleep);
    });
}
