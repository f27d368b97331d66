import type { NodeId } from "@octopii/interfaces";
import type { PreVote } from "../messages.ts";
import {
  advanceCampaignIfWon,
  campaign,
  forgetLeader,
  handlePreVote,
  mayCampaign,
  requestPreVote,
} from "./election.ts";
import type { RaftState } from "./raft-state.ts";

/**
 * Starts a pre-vote before the election timeout, because the leader refused this node's connection.
 * Other voters ignore the request until their own connection is refused or their timeout expires,
 * so one bad link cannot depose the leader. That protection needs `preVote` and `checkQuorum`.
 */
export function handleRefused(raft: RaftState, peer: NodeId): void {
  const { preVote, checkQuorum, leaseReads, electionTicks, electionDelayTicks } = raft.config;
  if (raft.role !== "follower" || peer !== raft.leaderId) return;
  // A blocked process still accepts connections, so the pause does not explain a refusal.
  raft.isLeaderPaused = false;
  // The leader may still be alive and serve lease reads, which rely on this node not voting.
  if (leaseReads || !preVote || !checkQuorum) return;
  forgetLeader(raft);
  raft.timedOutLeaderId = peer;
  raft.earlyElection = { term: raft.currentTerm, ticksLeft: electionTicks, best: null };
  // A delay gives this node a lower priority, so it only votes in the early election.
  if (electionDelayTicks === 0 && mayCampaign(raft)) campaign(raft, "timeout", false);
}

/** Repeats unanswered requests on each tick, and ends the early election after one timeout. */
export function tickEarlyElection(raft: RaftState): void {
  const election = getEarlyElection(raft);
  if (election === null) return;
  election.ticksLeft--;
  // A voter that has not responded may be down too, so a quorum is now enough.
  if (raft.role === "preCandidate") advanceCampaignIfWon(raft);
  if (raft.role !== "preCandidate") return;
  for (const id of raft.configuration.voters)
    if (id !== raft.id && !raft.votes.has(id)) requestPreVote(raft, id);
}

/**
 * Handles a pre-vote request. The survivors of a killed leader all campaign at once and would split
 * the vote, so in an early election each supports only the best candidate that it has seen.
 */
export function arbitratePreVote(raft: RaftState, message: PreVote): void {
  const election = getEarlyElection(raft);
  if (election === null || message.term !== raft.currentTerm + 1)
    return handlePreVote(raft, message);
  if (raft.role === "preCandidate") {
    const { lastIndex: lastLogIndex, lastTerm: lastLogTerm } = raft.log;
    // The sender may have ignored this node's first request, but it has no leader now.
    if (isBetter({ from: raft.id, lastLogIndex, lastLogTerm }, message))
      return requestPreVote(raft, message.from);
    raft.becomeFollower(raft.currentTerm, 0);
  }
  if (election.best !== null && isBetter(election.best, message))
    return raft.drop(message, "unexpected");
  election.best = message;
  handlePreVote(raft, message);
}

/** Returns the running early election, or null. A leader or a new term ends it. */
function getEarlyElection(raft: RaftState): RaftState["earlyElection"] {
  const election = raft.earlyElection;
  if (election === null) return null;
  if (election.ticksLeft === 0 || election.term !== raft.currentTerm || raft.leaderId !== 0)
    raft.earlyElection = null;
  return raft.earlyElection;
}

type Candidate = Pick<PreVote, "from" | "lastLogIndex" | "lastLogTerm">;

/** Whether `a` has the more up-to-date log, or an equal log and the lower ID. */
function isBetter(a: Candidate, b: Candidate): boolean {
  return (a.lastLogTerm - b.lastLogTerm || a.lastLogIndex - b.lastLogIndex || b.from - a.from) > 0;
}
