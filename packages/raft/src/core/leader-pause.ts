import type { RaftState } from "./raft-state.ts";

/**
 * Starts or ends an announced pause of the current leader. During it, a follower behaves as if a
 * heartbeat arrived on every tick, and the leader does not step down for lack of a quorum.
 *
 * Neither affects safety. A follower's timer is only ever set back, so the follower withholds its
 * vote for at least as long as a lease requires. The leader cannot know which followers still
 * honor the pause, so its lease and its reads depend on confirmed heartbeats alone (see `Lease`).
 */
export function setLeaderPaused(raft: RaftState, isPaused: boolean): void {
  if (raft.leaderId === 0 || raft.isLeaderPaused === isPaused) return;
  raft.isLeaderPaused = isPaused;
  // A timer that had nearly expired would leave the peers no time to resume after the pause, so it
  // restarts. The negative start cancels this step's ticks, which have already elapsed.
  raft.electionElapsedTicks = -raft.ticksToCount;
}
