import type { NodeId } from "@octopii/interfaces";
import type { Configuration } from "../configuration/index.js";
import type { RaftState } from "./raft-state.js";
import { appendOwn } from "./replication.js";
import { broadcastAppend } from "./send.js";
import { sendTimeoutNow } from "./transfer.js";

/**
 * A change takes effect when applied, and at that point only the leader may know that it is
 * committed. If the leader failed then, the others would still need a quorum of the old voters,
 * some of which may have been shut down. The leader therefore commits one more entry as a barrier.
 * Any node that stores the barrier has also stored the commit index of the change.
 */

const nothing = new Uint8Array(0);

/**
 * Appends a barrier if applied changes altered the voters.
 * @param former - the configuration before them.
 */
export function appendConfigBarrier(raft: RaftState, former: Configuration): void {
  const { configuration, configurationIndex: index, config, role } = raft;
  if (role !== "leader" || configuration === former) return;
  // The entry that leaves the joint configuration follows anyway.
  if (configuration.autoLeave) return;
  if (!config.confirmChanges || haveSameVoters(former, configuration)) {
    // A pending barrier also confirms this change.
    if (raft.barrierIndex === 0) raft.trace({ type: "changeConfirmed", index });
    return;
  }
  appendOwn(raft, "noop", [nothing]);
  raft.barrierIndex = raft.log.lastIndex;
  broadcastAppend(raft);
}

/** Called at the end of a step while a barrier is pending. Confirms the change on its commit. */
export function finishConfigChange(raft: RaftState): void {
  if (raft.log.committedIndex < raft.barrierIndex) return;
  raft.trace({ type: "changeConfirmed", index: raft.configurationIndex });
  if (raft.isLeaving) transferToSuccessor(raft);
  raft.barrierIndex = 0;
}

/**
 * A leaving leader accepts no proposals, so any voter that has the last entry can be elected
 * immediately.
 */
function transferToSuccessor(raft: RaftState): void {
  const { log, currentTerm, configuration, transferTarget } = raft;
  const isReady = (id: NodeId): boolean =>
    raft.isConfiguredVoter(id) && raft.getProgress(id)?.matchIndex === log.lastIndex;
  // Choose only one, or the candidates would split the vote.
  const successor = isReady(transferTarget) ? transferTarget : configuration.voters.find(isReady);
  if (successor !== undefined) sendTimeoutNow(raft, successor);
  raft.becomeFollower(currentTerm, 0);
}

function haveSameVoters(a: Configuration, b: Configuration): boolean {
  return isSame(a.voters, b.voters) && isSame(a.votersOutgoing, b.votersOutgoing);
}

const isSame = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id, at) => id === b[at]);
