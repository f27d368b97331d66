import type { NodeId } from "@octopii/interfaces";
import type { Configuration } from "../configuration/index.js";
import type { Replica } from "./replica.js";
import { appendOwn } from "./replication.js";
import { broadcastAppend } from "./sending.js";
import { sendTimeoutNow } from "./transfer.js";

/**
 * A change takes effect when it is applied, and the leader that applies it may be the only one to
 * know that it is committed. If it were lost now, the others would still need a quorum of the
 * former voters, some of whom may have been switched off for good. So it has one entry more
 * committed: whoever stores that has stored the commit of the change with it, or before.
 */

const nothing = new Uint8Array(0);

/** Changes have been applied. @param former - the configuration before them. */
export function beginSettling(raft: Replica, former: Configuration): void {
  const { configuration, configurationIndex: index, config, role } = raft;
  if (role !== "leader" || configuration === former) return;
  // To leave a joint configuration takes an entry in any case.
  if (configuration.autoLeave) return;
  if (!config.confirmChanges || haveSameVoters(former, configuration)) {
    // What an earlier change still waits for settles this one too.
    if (raft.settlingIndex === 0) raft.trace({ type: "changeConfirmed", index });
    return;
  }
  appendOwn(raft, "noop", [nothing]);
  raft.settlingIndex = raft.log.lastIndex;
  broadcastAppend(raft);
}

/** At the end of a step: more may be committed. */
export function endSettling(raft: Replica): void {
  if (raft.settlingIndex === 0 || raft.log.committedIndex < raft.settlingIndex) return;
  raft.trace({ type: "changeConfirmed", index: raft.configurationIndex });
  if (raft.isLeaving) handOver(raft);
  raft.settlingIndex = 0;
}

/**
 * Nothing follows the last entry, since a leader that leaves takes no proposals. So whoever holds
 * that one can be elected at once.
 */
function handOver(raft: Replica): void {
  const { log, currentTerm, configuration, transferTarget } = raft;
  const isReady = (id: NodeId): boolean =>
    raft.isConfiguredVoter(id) && raft.progressOf(id)?.matchIndex === log.lastIndex;
  // Two that campaign at once would share the votes.
  const successor = isReady(transferTarget) ? transferTarget : configuration.voters.find(isReady);
  if (successor !== undefined) sendTimeoutNow(raft, successor);
  raft.becomeFollower(currentTerm, 0);
}

function haveSameVoters(a: Configuration, b: Configuration): boolean {
  return isSame(a.voters, b.voters) && isSame(a.votersOutgoing, b.votersOutgoing);
}

const isSame = (a: readonly NodeId[], b: readonly NodeId[]): boolean =>
  a.length === b.length && a.every((id, at) => id === b[at]);
