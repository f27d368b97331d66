import type { AppendEntries, Message } from "../messages.js";
import { divergedIndex, type Index, type Term } from "../types.js";
import type { RaftState } from "./raft-state.js";

/**
 * Two different entries can be committed at one index only after undetected data loss or a forced
 * recovery. The follower's state machine may have applied its version, and its log may be the last
 * copy of acknowledged writes. It therefore keeps its data and durably stops participating.
 */

/** Whether a log with this entry cannot also contain this node's committed entries. */
export function contradictsCommitted({ log }: RaftState, index: Index, term: Term): boolean {
  // Terms never decrease along a log, which also bounds the entries on either side.
  if (index > log.committedIndex) return term < log.termAt(log.committedIndex);
  if (index < log.compactedIndex) return term > log.termAt(log.compactedIndex);
  return !log.matches(index, term);
}

/** Returns the first index at which an append contradicts the committed entries, or 0. */
export function findContradiction(raft: RaftState, message: AppendEntries): Index {
  if (contradictsCommitted(raft, message.prevLogIndex, message.prevLogTerm))
    return message.prevLogIndex;
  for (const { index, term } of message.entries) {
    if (index > raft.log.committedIndex) break;
    if (contradictsCommitted(raft, index, term)) return index;
  }
  return 0;
}

/**
 * Drops a leader's message whose entry at `index` contradicts the committed entries. The node has
 * diverged only if that entry is committed too. Otherwise the sender may be a deposed leader,
 * because a pre-vote can carry a commit index from a later term.
 */
export function handleContradiction(
  raft: RaftState,
  message: Message,
  index: Index,
  leaderCommit: Index,
): void {
  raft.drop(message, "contradictsCommitted");
  // A single message from a non-member must not disable a node permanently.
  if (index > leaderCommit || !raft.isMember(message.from)) return;
  raft.nonVotingUntilIndex = divergedIndex;
  raft.becomeFollower(raft.currentTerm, 0);
  raft.trace({ type: "logDiverged", leader: message.from, term: message.term, index });
}
