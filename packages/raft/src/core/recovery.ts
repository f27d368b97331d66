import type { Heartbeat, Recover, RecoverResponse } from "../messages.ts";
import { recoveringIndex } from "../types.ts";
import type { RaftState } from "./raft-state.ts";
import { forwardWaitingReads } from "./read-index.ts";
import { appendOwn, finishRecovery, resumeReplication } from "./replication.ts";
import { broadcastAppend } from "./send.ts";

/**
 * A follower that has lost acknowledged entries may also have lost votes, so it must not be part of
 * any quorum. It recovers in four steps:
 *
 * 1. It durably marks itself as recovering, and responds to heartbeats with `Recover`.
 * 2. The leader resets the follower's progress, stops counting it, and appends a barrier entry.
 * 3. The follower catches up. It accepts entries only from a leader that has done step 2.
 * 4. Once the other voters have committed the barrier and the follower has stored it, the follower
 *    votes again.
 *
 * The barrier proves that the leader was not stale. It also keeps a candidate that holds a lost
 * vote from winning, because that candidate's log lacks the barrier.
 *
 * Source: Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
 */

/**
 * Whether the log lacks an entry that this node acknowledged to the sender. A delayed heartbeat
 * causes no false alarm: within a term, a follower never removes entries that match the leader's.
 */
export function hasLostEntries(
  { log }: RaftState,
  { commitIndex, acknowledgedIndex = 0, acknowledgedTerm = 0 }: Heartbeat,
): boolean {
  if (Math.max(commitIndex, acknowledgedIndex) > log.lastIndex) return true;
  if (acknowledgedTerm === 0 || acknowledgedIndex <= log.committedIndex) return false;
  return !log.matches(acknowledgedIndex, acknowledgedTerm);
}

/** Enters the recovering state, because the leader holds an acknowledgement for missing entries. */
export function beginRecovery(raft: RaftState, message: Heartbeat): void {
  const { from, term, commitIndex, acknowledgedIndex = commitIndex } = message;
  raft.nonVotingUntilIndex = recoveringIndex;
  raft.campaignRequested = false;
  raft.trace({
    type: "entriesLost",
    leader: from,
    term,
    acknowledgedIndex,
    lastIndex: raft.log.lastIndex,
  });
}

/** Enters or leaves the recovering state on evidence from outside Raft. */
export function setRecovering(raft: RaftState, isRecovering: boolean): void {
  if (isRecovering === raft.isRecovering || raft.isDiverged) return;
  raft.nonVotingUntilIndex = isRecovering ? recoveringIndex : 0;
  raft.recoveryId = 0;
  raft.recoveryTerm = 0;
  if (isRecovering) {
    raft.campaignRequested = false;
    raft.becomeFollower(raft.currentTerm, 0);
  } else if (!raft.isOnlyVoter) {
    // Members that waited for each other would otherwise all campaign in the same tick.
    raft.resetElectionTimer();
  }
}

/**
 * Responds to a heartbeat with `Recover`, on which the leader starts to refill the log. A node that
 * crashed without a record of its recovery could restart as a voter, although it has lost entries
 * and votes. The response therefore waits until the recovering state is durable.
 */
export function requestRecovery(raft: RaftState, { from: to }: Heartbeat): void {
  if (raft.recoveryId === 0) raft.renewRecoveryId();
  const { group, id: from, currentTerm: term, recoveryId } = raft;
  raft.sendAfterAppend({ type: "Recover", group, from, to, term, recoveryId });
}

/**
 * Whether this recovering node must ignore entries. Until the current leader has confirmed step 2,
 * it would count this node's acknowledgements towards a quorum, so the node sends none.
 */
export function isAwaitingReset(raft: RaftState): boolean {
  return raft.isRecovering && raft.recoveryTerm !== raft.currentTerm;
}

export function handleRecover(raft: RaftState, message: Recover): void {
  const { from: to, recoveryId } = message;
  const progress = raft.getProgress(to);
  if (progress === undefined || to === raft.id) return raft.drop(message, "unknownSender");
  // The follower repeats its request on every heartbeat. Only a new ID needs a new barrier.
  if (progress.recovery.id !== recoveryId) {
    appendOwn(raft, "noop", [new Uint8Array(0)]);
    progress.beginRecovery(recoveryId, raft.log.lastIndex);
    broadcastAppend(raft);
  }
  progress.activity.recordResponse();
  progress.recovery.setRequested(true);
  resumeReplication(raft, progress);
  finishRecovery(raft, progress);
  const { group, id: from, currentTerm: term } = raft;
  const index = progress.recovery.isActive ? 0 : progress.recovery.barrierIndex;
  raft.send({ type: "RecoverResponse", group, from, to, term, recoveryId, index });
}

export function handleRecoverResponse(raft: RaftState, message: RecoverResponse): void {
  const { recoveryId, index, term, from: leader } = message;
  if (!raft.isRecovering || recoveryId !== raft.recoveryId) return raft.drop(message, "unexpected");
  raft.recoveryTerm = term;
  // The leader has done step 2, but step 4 is not complete yet.
  if (index === 0) return;
  // A random source with a fixed seed can repeat the ID of an earlier recovery, which the leader
  // reports as finished. This node would then vote without having been repaired. If its log lacks
  // the barrier, it therefore starts over with a new ID.
  if (!raft.log.matches(index, term) && index > raft.log.compactedIndex)
    return raft.renewRecoveryId();
  raft.commitTo(index);
  raft.nonVotingUntilIndex = index;
  raft.recoveredSequence = raft.writes.nextSequence;
  raft.recoveryId = 0;
  raft.recoveryTerm = 0;
  // The lost data may have included a vote in the current term. Recording a vote for the leader
  // keeps this node from granting a second one.
  if (raft.votedFor === 0) raft.votedFor = leader;
  raft.trace({ type: "recovered", leader, term, index });
  forwardWaitingReads(raft);
}
