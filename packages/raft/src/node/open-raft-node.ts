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
 * Reads the group back from storage and starts to take part in it.
 * @param options - `signal` ends the opening, with its reason. A `restore` that has begun gets no more chunks, and is waited for: nobody else may
 *   use the state machine until it is over.
 * @param onEvent - told of everything that the node does, synchronously; must not throw.
 * @throws {RaftError} `STORAGE_INCONSISTENT`, or what storage throws.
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
