import { encodeConfigurationChange } from "../configuration/index.ts";
import type { Message } from "../messages.ts";
import type { VoteWait } from "./directory-vote.ts";
import type { Progress } from "./progress.ts";
import type { RaftState } from "./raft-state.ts";
import { sendRound } from "./read-index.ts";
import { appendOwn } from "./replication.ts";
import { broadcastAppend } from "./send.ts";

/**
 * Raft relies on two quorums sharing a voter that remembers its votes and entries. Two data
 * directories with one node ID share no memory, so the configuration records which of them counts.
 * Any other directory replicates the log, and is in no quorum until the leader moves the vote.
 *
 * Nodes can be one configuration apart. If one change replaced a storage ID, a node that has
 * applied it and one that has not could each form a quorum with a different directory. A move
 * therefore takes two changes: the first clears the storage ID, and the second sets it. In between,
 * the voter counts as down, so each quorum is also a quorum before and after the move.
 *
 * Source: Kafka's KIP-853, which calls a storage ID a directory ID.
 */

/**
 * Makes the leader's progress describe the directory that sent a response. What one directory has
 * acknowledged says nothing about another, which therefore gets a new record.
 */
export function trackSender(raft: RaftState, { type, from, storageId }: Message): void {
  if (type !== "AppendEntriesResponse" && type !== "HeartbeatResponse" && type !== "Recover")
    return;
  const current = raft.getProgress(from);
  if (current === undefined || current.directory.storageId === storageId || from === raft.id)
    return;
  const progress = current.isUnclaimed ? current : replaceProgress(raft, current, storageId);
  progress.directory.claim(storageId, raft.log.lastIndex);
}

/**
 * The directory with the vote may be recovering. With a new record it would count again before its
 * repair, so its record is kept while another directory responds, and is reused when it returns.
 */
function replaceProgress(raft: RaftState, current: Progress, storageId?: number): Progress {
  const displaced = current.directory.hasVote ? current : current.directory.displaced;
  const isReturning = displaced !== null && displaced.directory.storageId === storageId;
  const next = isReturning ? displaced : raft.createProgress(current.id, raft.log.lastIndex + 1);
  current.directory.setDisplaced(null);
  // A snapshot in flight may have reached the other process, so the probe does not rely on it.
  if (isReturning) next.becomeProbe();
  else next.directory.setDisplaced(displaced);
  raft.setProgress(next);
  return next;
}

/** Appends the next change of a storage ID, if one is due. Only the leader may call it. */
export function recordStorageIdIfDue(raft: RaftState): void {
  for (const progress of raft.progress) {
    const { storageId, recordedStorageId } = progress.directory;
    if (storageId === undefined || storageId === recordedStorageId) continue;
    const obstacle = findObstacle(raft, progress, storageId);
    reportWait(raft, progress, obstacle ?? "commit");
    if (obstacle !== null || !mayAppendChange(raft)) {
      progress.directory.setProbeRound(0);
    } else if (!mustClear(raft, progress)) {
      appendChange(raft, progress.id, storageId);
    } else if (probeQuorum(raft, progress)) {
      appendChange(raft, progress.id, 0);
    }
  }
}

/**
 * Whether another directory may count for this voter. The first storage ID of an intact voter only
 * narrows the quorums, and a learner is in none, so one change is enough for those.
 */
function mustClear(raft: RaftState, progress: Progress): boolean {
  if (progress.directory.recordedStorageId === 0 || progress.isLearner) return false;
  return raft.getQuorumProgress(progress.id) === undefined;
}

function findObstacle(raft: RaftState, progress: Progress, storageId: number): VoteWait | null {
  const { id, matchIndex, activity, recovery, directory } = progress;
  const target = Math.max(directory.catchUpIndex, recovery.barrierIndex, 1);
  if (matchIndex < target) return "catchUp";
  if (!directory.hasVote || mustClear(raft, progress)) {
    if (!activity.hasRecentContact || raft.mayReplace(id, storageId) !== true) return "address";
    const othersAlive = raft.quorumVote(
      (other) => other === raft.id || raft.getQuorumProgress(other)?.isResponsive === true,
    );
    if (othersAlive !== "won") return "quorum";
  }
  return raft.log.committedIndex < target ? "quorum" : null;
}

/** Like any change, this one waits for the previous one, and for a commit in the leader's term. */
function mayAppendChange(raft: RaftState): boolean {
  const { log, configuration } = raft;
  if (raft.pendingChangeIndex > log.appliedIndex || configuration.autoLeave) return false;
  if (raft.transferTarget !== 0 || raft.barrierIndex !== 0 || !raft.isVoter) return false;
  // The first entry of the term may be the bootstrap entry, which records storage IDs itself.
  return log.termAt(log.appliedIndex) === raft.currentTerm;
}

/**
 * Only the other voters can set a storage ID that was cleared. If one of them has just failed,
 * clearing would keep the old directory from restoring the quorum. This function therefore starts a
 * heartbeat round, and returns whether a quorum has responded to it.
 */
function probeQuorum(raft: RaftState, { directory }: Progress): boolean {
  if (directory.probeRound === 0) {
    sendRound(raft);
    directory.setProbeRound(raft.reads.round);
  }
  return raft.quorumReadRound() >= directory.probeRound;
}

function appendChange(raft: RaftState, nodeId: number, storageId: number): void {
  const changes = [{ type: "updateNode", nodeId, storageId } as const];
  appendOwn(raft, "configuration", [encodeConfigurationChange({ transition: "auto", changes })]);
  raft.pendingChangeIndex = raft.log.lastIndex;
  broadcastAppend(raft);
}

/** Updates the status. Emits one event if a move is blocked for an election timeout. */
function reportWait(raft: RaftState, progress: Progress, waitsFor: VoteWait): void {
  progress.directory.waitFor(waitsFor, raft.tickCount + raft.config.electionTicks);
  if (waitsFor !== "address" && waitsFor !== "quorum") return;
  if (!progress.isAwaitingVote || !progress.directory.takeWarning(raft.tickCount)) return;
  raft.trace({ type: "voteMoveBlocked", peer: progress.id, waitsFor });
}
