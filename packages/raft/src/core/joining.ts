import type { Index } from "../types.ts";
import type { RaftState } from "./raft-state.ts";

/**
 * A node that joins with empty storage may have been a voter under the same id before. The log that
 * it replays lists it as a voter, although it has lost its votes and acknowledgements. Two such
 * nodes could elect each other under an old configuration.
 *
 * A joining node therefore does not vote until it reaches the change that added it this time.
 * Leaders send it nothing before that change is in effect, so the change is covered by the first
 * commit index that it receives.
 */

/** The value of `nonVotingUntilIndex` until a leader has contacted the joining node. */
export const unknownIndex: Index = Number.MAX_SAFE_INTEGER;

/**
 * Records the first commit index received as the point from which a joining node may vote. A node
 * that was promoted without it could not help to elect a leader. It is part of the hard state, so
 * it is durable before the first acknowledgement, which a promotion waits for.
 */
export function recordLeaderCommit(raft: RaftState, leaderCommit: Index): void {
  if (raft.nonVotingUntilIndex === unknownIndex) raft.nonVotingUntilIndex = leaderCommit;
}

/**
 * Whether a joining node must withhold its vote.
 * @param candidateCommit - the candidate's commit index. If it is high enough, the candidate uses a
 *   configuration in which this node was added again. This node may then vote even before it has
 *   caught up, since otherwise no leader might ever be elected.
 */
export function mustAbstain(
  { nonVotingUntilIndex, log }: RaftState,
  candidateCommit: Index = 0,
): boolean {
  return Math.max(log.committedIndex, candidateCommit) < nonVotingUntilIndex;
}
