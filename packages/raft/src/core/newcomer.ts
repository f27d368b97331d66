import type { Index } from "../types.js";
import type { Replica } from "./replica.js";

/**
 * Whoever joins with an empty disk may have been a voter before, under the same id. The log that it replays says so, though it has forgotten all that
 * it voted for and acknowledged then. Two such nodes could elect each other by a configuration of old. So it has no vote until it has come to where it
 * was added this time. No leader sends it anything before that change is in effect, hence the change lies within what the first one says is committed.
 */

/** No leader has spoken to this newcomer yet. */
export const untold: Index = Number.MAX_SAFE_INTEGER;

/** A leader has told how far the log is committed. It is on disk before anything is acknowledged, and so before anybody gives this node a vote. */
export function heedCommit(raft: Replica, leaderCommit: Index): void {
  if (raft.nonVotingUntilIndex === untold) raft.nonVotingUntilIndex = leaderCommit;
}

/**
 * Whether a candidate must not be given this node's vote.
 * @param toldCommit - how far the candidate knows the log to be committed. Where that is far enough, it asks by a configuration in which this node was
 * added again, be it that this one has yet to learn of that: without its vote there might be no leader any more who could tell.
 */
export function mustAbstain({ nonVotingUntilIndex, log }: Replica, toldCommit: Index = 0): boolean {
  return Math.max(log.committedIndex, toldCommit) < nonVotingUntilIndex;
}
