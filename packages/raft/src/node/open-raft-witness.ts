import type { SnapshotStorage, StateMachine } from "../ports.js";
import { Assembly } from "./assembly.js";
import type { RaftNodeOptions } from "./node-options.js";
import {
  completePorts,
  type RaftNodeEvent,
  type RaftNodeIdentity,
  type RaftNodePorts,
} from "./node-ports.js";
import { readStart } from "./open.js";
import { RaftNode } from "./raft-node.js";
import { noChunks } from "./snapshots/no-chunks.js";

/** A member that votes and acknowledges, and has no state: nothing can be proposed or read on it. */
export type RaftWitness = Pick<
  RaftNode<never>,
  "leaderId" | "stoppedBy" | "status" | "waitForLeader" | "close"
>;

const stateless: StateMachine<null> = {
  apply: (commands) => commands.map(() => null),
  snapshot: noChunks,
  restore: async () => undefined,
};

/**
 * Starts a witness: a small machine that breaks the tie between two that hold the data. It stores the terms of the log and the membership, is sent
 * no command, and never leads. It is among the `witnesses` of the founders' configuration, or is added by `addWitness`. Source: thesis §11.7.2.
 * @param ports - its `snapshots` hold the membership alone.
 * @throws {RaftError} `STORAGE_INCONSISTENT`, also for the storage of a node that was no witness; or what storage throws.
 */
export async function openRaftWitness(
  identity: RaftNodeIdentity,
  ports: Omit<RaftNodePorts<never>, "stateMachine"> & { readonly snapshots: SnapshotStorage },
  options: RaftNodeOptions & { readonly signal?: AbortSignal } = {},
  onEvent: ((event: RaftNodeEvent) => void) | null = null,
): Promise<RaftWitness> {
  options.signal?.throwIfAborted();
  const all = completePorts({ ...ports, stateMachine: stateless });
  const start = await readStart(identity, all, options.signal, true);
  const node = new RaftNode(new Assembly(identity.id, start, all, options, onEvent));
  return {
    get leaderId() {
      return node.leaderId;
    },
    get stoppedBy() {
      return node.stoppedBy;
    },
    status: () => node.status(),
    waitForLeader: (limits) => node.waitForLeader(limits),
    close: (limits) => node.close(limits),
  };
}
