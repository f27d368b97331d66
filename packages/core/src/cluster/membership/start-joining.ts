import type { PeerIdentity } from "@octopii/interfaces";
import type { TaskContext } from "@octopii/runtime";
import type { Settings } from "../../options/settings.js";
import type { AdminRequest } from "../../protocol/admin-request.js";
import { findCluster } from "./find-cluster.js";
import { joinCluster } from "./join-cluster.js";
import type { DiscoveryDependencies } from "./probe-replicas.js";
import { promoteReplicas, withReadmission } from "./promote-replicas.js";

/** How a node becomes a member through the `join` or `discovery` option. */
export interface Joining {
  /** The reason why the node has not joined, or null. */
  getFailure(): string | null;
  /**
   * Runs a remote admin operation. Ordinals are reused after scaling down, so a new node may
   * join under a removed ID if it runs at its replica's address.
   */
  withReadmission(
    caller: PeerIdentity,
    request: AdminRequest,
    signal: AbortSignal,
    operate: () => Promise<unknown>,
  ): Promise<unknown>;
}

/** Starts the background tasks of the options `join`, `discovery` and `autoPromote`. */
export function startJoining(
  context: DiscoveryDependencies["context"] & Settings<"tasks">,
  running: DiscoveryDependencies["running"],
): Joining {
  let failure: string | null = null;
  const onFailure = (cause: string | null): void => {
    failure = cause;
  };
  const { seedAddress, discovery, autoPromote } = context.config;
  const spawn = (name: string, run: (task: TaskContext) => Promise<void>): void =>
    void context.dependencies.tasks.spawn(run, { name, onClose: "cancel" });
  if (seedAddress !== null)
    spawn("join", (task) => joinCluster(context, running, seedAddress, task, onFailure));
  if (discovery !== null)
    spawn("discovery", ({ signal, sleep }) =>
      findCluster({ context, running, signal }, discovery, sleep, onFailure),
    );
  if (autoPromote)
    spawn("promotion", ({ signal, sleep }) => promoteReplicas({ context, running, signal }, sleep));
  return {
    getFailure: () => failure,
    withReadmission: (caller, request, signal, operate) =>
      withReadmission({ context, running, signal }, caller, request, operate),
  };
}
