import { Assembly } from "./assembly.js";
import type { RaftNodeOptions } from "./node-options.js";
import {
  completePorts,
  type RaftNodeDependencies,
  type RaftNodeEvent,
  type RaftNodeIdentity,
} from "./node-ports.js";
import { readStart } from "./open.js";
import { RaftNode } from "./raft-node.js";

/**
 * Loads the group from storage and starts the node.
 * @param options - `signal` aborts opening with its reason. A running `restore` gets no more chunks
 *   and is awaited, so that the state machine is not in use afterwards.
 * @param onEvent - called synchronously for every event; must not throw.
 * @throws {RaftError} `STORAGE_INCONSISTENT`, or an error from storage.
 */
export async function openRaftNode<Result>(
  identity: RaftNodeIdentity,
  ports: RaftNodeDependencies<Result>,
  options: RaftNodeOptions & { readonly signal?: AbortSignal } = {},
  onEvent: ((event: RaftNodeEvent) => void) | null = null,
): Promise<RaftNode<Result>> {
  const { signal } = options;
  signal?.throwIfAborted();
  const start = await readStart(identity, ports, signal);
  return new RaftNode(new Assembly(identity.id, start, completePorts(ports), options, onEvent));
}
