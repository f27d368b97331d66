import {
  aFunction,
  anObject,
  anything,
  aSignal,
  checkArgument,
  checkDependencies,
  checkOptions,
  nullable,
  withMethods,
} from "@octopii/common";
import { raftCoreDefaults } from "../options.js";
import { loadNodeStart } from "./load-node-start.js";
import {
  type RaftNodeDependencies,
  type RaftNodeEvent,
  type RaftNodeIdentity,
  resolveDependencies,
} from "./node-dependencies.js";
import { type RaftNodeOptions, raftNodeDefaults } from "./node-options.js";
import { RaftNode } from "./raft-node.js";
import { RaftNodeContext } from "./raft-node-context.js";

// Rejects unknown keys. Values are checked when the options are resolved.
const optionRules = {
  ...Object.fromEntries(
    Object.keys({ ...raftCoreDefaults, ...raftNodeDefaults }).map((name) => [name, anything]),
  ),
  signal: aSignal,
};

/**
 * Loads the group from storage and starts the node.
 * @param options - `signal` aborts opening with its reason. A running `restore` gets no more chunks
 *   and is awaited, so that the state machine is not in use afterwards.
 * @param onEvent - called synchronously for every event; must not throw.
 * @throws {RaftError} `STORAGE_INCONSISTENT`, or an error from storage.
 */
export async function openRaftNode<Result>(
  identity: RaftNodeIdentity,
  dependencies: RaftNodeDependencies<Result>,
  options: RaftNodeOptions & { readonly signal?: AbortSignal } = {},
  onEvent: ((event: RaftNodeEvent) => void) | null = null,
): Promise<RaftNode<Result>> {
  checkArgument("openRaftNode()", "identity", identity, anObject);
  checkArgument("openRaftNode()", "onEvent", onEvent, nullable(aFunction));
  checkOptions(
    "openRaftNode()",
    identity,
    { id: anything, group: anything, configuration: anything, recoverIfEmpty: anything },
    "identity",
  );
  checkDependencies("openRaftNode()", dependencies, {
    storage: anything,
    snapshots: anything,
    network: anything,
    stateMachine: anything,
    metrics: withMethods("a registry", "counter", "gauge", "histogram"),
  });
  checkOptions("openRaftNode()", options as object, optionRules);
  const { signal } = options;
  signal?.throwIfAborted();
  const start = await loadNodeStart(identity, dependencies, signal);
  return new RaftNode(
    new RaftNodeContext(identity.id, start, resolveDependencies(dependencies), options, onEvent),
  );
}
