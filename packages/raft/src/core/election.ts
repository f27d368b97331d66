import type { NodeId } from "@octopii/interfaces";
import type { PreVote, PreVoteResponse, RequestVote, RequestVoteResponse } from "../messages.js";
import type { Ballot, CampaignObstacle } from "../trace.js";
import type { Index, Term } from "../types.js";
import { hasUnappliedChange } from "./membership.js";
import { mustAbstain } from "./newcomer.js";
import type { Replica } from "./replica.js";
import { announceLeadership } from "./replication.js";
import { stalledPart } from "./stall.js";

/**
 * How a campaign began: `timeout` asks for pre-votes if so configured, `transfer` is the old
 * leader's wish.
 */
export type CampaignKind = "timeout" | "transfer";

/**
 * After so many campaigns without a leader, a node asks for pre-votes though they are switched off.
 * One that has missed a change of the membership may never win; if its timer is the quicker one it
 * is first in every term, and keeps out the only one who could. Split votes rarely take more.
 */
const maxFailedElections = 3;

/**
 * Starts a campaign, unless this node may not lead. Source: Raft §5.2, thesis §9.6 for the
 * pre-vote.
 * @param isOrdered - somebody said so: the leader, or who runs this node. Otherwise it was the
 *   election timer.
 */
export function campaign(raft: Replica, kind: CampaignKind, isOrdered: boolean): void {
  const obstacle = obstacleTo(raft, kind);
  // Whatever else keeps it from campaigning, be it that it has no vote yet: the change may be what
  // ends that.
  raft.isToldToCampaign = kind === "transfer" && hasUnappliedChange(raft, raft.log.lastIndex);
  if (obstacle !== null)
    return raft.trace({ type: "campaignSkipped", obstacle, term: raft.currentTerm });
  raft.isCampaignOrdered = isOrdered;
  const asksFirst = raft.config.preVote || (raft.vainCampaigns >= maxFailedElections && !isOrdered);
  const ballot: Ballot = kind === "timeout" && asksFirst ? "preVote" : "vote";
  raft.trace({ type: "campaign", kind, ballot, term: raft.currentTerm });
  if (ballot === "preVote") {
    raft.resetElectionTimer();
    askForPreVotes(raft);
  } else {
    askForVotes(raft, kind === "transfer");
  }
}

/**
 * Whoever runs this node has it campaign. What is under way goes on as ordered: begun anew each
 * time, it would never come to its end.
 */
export function requestCampaign(raft: Replica): void {
  if (isCampaigning(raft)) raft.isCampaignOrdered = true;
  else campaign(raft, "timeout", true);
}

/**
 * More is applied: a change in the log may have been all that kept this node from what its leader
 * told it to do.
 */
export function campaignIfTold(raft: Replica): void {
  if (raft.isToldToCampaign && !hasUnappliedChange(raft, raft.log.lastIndex))
    campaign(raft, "transfer", true);
}

/** What keeps this node from campaigning; null for nothing. */
function obstacleTo(raft: Replica, kind: CampaignKind): CampaignObstacle | null {
  if (raft.role === "leader") return "leader";
  if (!raft.isVoter) return "notVoter";
  if (raft.log.restoringIndex !== 0) return "restoring";
  if (stalledPart(raft) !== null) return "stalled";
  // Our own vote must not depose a leader whose lease rests on our shield, whoever told us to
  // campaign; only that leader itself may.
  if (kind !== "transfer" && raft.config.leaseReads && isShielding(raft)) return "inLease";
  // Its leader's word may overtake the news of what is committed. Learned later, from the voters,
  // that would end the campaign in its middle; so the word stands until it is applied.
  const { committedIndex, lastIndex } = raft.log;
  return hasUnappliedChange(raft, kind === "transfer" ? lastIndex : committedIndex)
    ? "unappliedChange"
    : null;
}

/** Whether the election timer drives this node at all. */
export function mayCampaign(raft: Replica): boolean {
  return (
    (raft.isElectionEnabled || isUnderOrders(raft)) && raft.isVoter && raft.log.restoringIndex === 0
  );
}

/**
 * Whether it campaigns because somebody said so. It goes on with that, however often it must ask:
 * whoever shields a leader does not answer.
 */
const isUnderOrders = (raft: Replica): boolean => raft.isCampaignOrdered && isCampaigning(raft);

const isCampaigning = ({ role }: Replica): boolean =>
  role === "preCandidate" || role === "candidate";

/**
 * Switches the election timer's campaigns on or off. One that it has begun ends with it; one that
 * was ordered goes on.
 */
export function enableElection(raft: Replica, isEnabled: boolean): void {
  raft.isElectionEnabled = isEnabled;
  if (!isEnabled && isCampaigning(raft) && !raft.isCampaignOrdered)
    raft.becomeFollower(raft.currentTerm, 0);
}

function askForPreVotes(raft: Replica): void {
  raft.becomePreCandidate();
  const term = raft.currentTerm + 1;
  raft.promise({
    type: "PreVoteResponse",
    group: raft.group,
    from: raft.id,
    to: raft.id,
    term,
    granted: true,
  });
  forEachOtherVoter(raft, (to) => {
    raft.trace({ type: "voteRequested", ballot: "preVote", term: raft.currentTerm, voter: to });
    const { lastIndex: lastLogIndex, lastTerm: lastLogTerm } = raft.log;
    raft.send({
      type: "PreVote",
      group: raft.group,
      from: raft.id,
      to,
      term,
      lastLogIndex,
      lastLogTerm,
      ...knownCommit(raft),
    });
  });
}

function askForVotes(raft: Replica, leadershipTransfer: boolean): void {
  raft.becomeCandidate();
  const term = raft.currentTerm;
  // Both our vote and our request are promises. The request says how far our log reaches and that
  // this term is ours; a crash that took either back could have us elected on the strength of what
  // we no longer hold.
  raft.promise({
    type: "RequestVoteResponse",
    group: raft.group,
    from: raft.id,
    to: raft.id,
    term,
    granted: true,
  });
  forEachOtherVoter(raft, (to) => {
    raft.trace({ type: "voteRequested", ballot: "vote", term, voter: to });
    const { lastIndex: lastLogIndex, lastTerm: lastLogTerm } = raft.log;
    const { group, id: from } = raft;
    const commit = knownCommit(raft);
    raft.promise({
      type: "RequestVote",
      group,
      from,
      to,
      term,
      lastLogIndex,
      lastLogTerm,
      leadershipTransfer,
      ...commit,
    });
  });
}

/** Visits the voters of both halves, ascending. */
function forEachOtherVoter(raft: Replica, visit: (id: NodeId) => void): void {
  const { voters, votersOutgoing } = raft.configuration;
  const all =
    votersOutgoing.length === 0
      ? voters
      : [...new Set([...voters, ...votersOutgoing])].sort((a, b) => a - b);
  for (const id of all) if (id !== raft.id) visit(id);
}

/**
 * A voter that heard from a leader lately refuses to depose it. So does one that just started where
 * leases are in use: it may have heard from one before. Source: Raft §6, last paragraph; thesis
 * §4.2.3.
 */
export function isShieldingLeader(raft: Replica, message: RequestVote | PreVote): boolean {
  if (message.type === "RequestVote" && message.leadershipTransfer) return false;
  return isShielding(raft);
}

function isShielding(raft: Replica): boolean {
  return shieldTicks(raft) > 0;
}

/** For how many ticks more this node shields a leader; not above 0 if it does not. */
export function shieldTicks(raft: Replica): number {
  const shielded =
    raft.config.checkQuorum && raft.leaderId !== 0
      ? raft.config.electionTicks - raft.electionElapsedTicks
      : 0;
  return Math.max(raft.olderShieldTicks, shielded);
}

/**
 * A follower is about to leave its term. A lease may rest on its shield all the same, and the lease
 * knows nothing of the later term.
 */
export function keepShield(raft: Replica): void {
  if (raft.config.leaseReads && raft.role === "follower") raft.olderShieldTicks = shieldTicks(raft);
}

/** What we tell with every ballot: see the messages. */
function knownCommit({ log }: Replica): { commitIndex: Index; commitTerm: Term } {
  return { commitIndex: log.committedIndex, commitTerm: log.termAt(log.committedIndex) };
}

/**
 * Someone else's ballot tells what is committed, and the logs match there: so it is here. A change
 * among it ends our campaign.
 */
export function learnCommit(
  raft: Replica,
  {
    commitIndex = 0,
    commitTerm = 0,
  }: RequestVote | PreVote | RequestVoteResponse | PreVoteResponse,
): void {
  if (
    raft.leaderId !== 0 ||
    commitIndex <= raft.log.committedIndex ||
    !raft.log.matches(commitIndex, commitTerm)
  )
    return;
  raft.commitTo(commitIndex);
  if (raft.role !== "follower" && hasUnappliedChange(raft))
    raft.becomeFollower(raft.currentTerm, 0);
}

/**
 * Whether a candidate, or who would be one, holds all that this node knows to be committed, or may
 * have helped to commit.
 */
function holdsEnough(
  raft: Replica,
  { lastLogIndex, lastLogTerm, commitIndex }: RequestVote | PreVote,
): boolean {
  return !mustAbstain(raft, commitIndex) && raft.log.isUpToDate(lastLogIndex, lastLogTerm);
}

export function handleRequestVote(raft: Replica, message: RequestVote): void {
  learnCommit(raft, message);
  const free = raft.votedFor === message.from || (raft.votedFor === 0 && raft.leaderId === 0);
  const shields = raft.olderShieldTicks > 0 && !message.leadershipTransfer;
  const granted = free && !shields && holdsEnough(raft, message);
  answerVote(raft, message, granted);
  if (!granted) return;
  raft.electionElapsedTicks = 0;
  raft.votedFor = message.from;
}

/** Tells a candidate whether it has our vote, and of our term, once both are written. */
export function answerVote(raft: Replica, message: RequestVote, granted: boolean): void {
  traceVote(raft, "vote", message, granted);
  const { group, id: from, currentTerm: term } = raft;
  raft.promise({
    type: "RequestVoteResponse",
    group,
    from,
    to: message.from,
    term,
    granted,
    ...knownCommit(raft),
  });
}

export function handlePreVote(raft: Replica, message: PreVote): void {
  learnCommit(raft, message);
  const free =
    message.term > raft.currentTerm ||
    raft.votedFor === message.from ||
    (raft.votedFor === 0 && raft.leaderId === 0);
  const granted = free && raft.olderShieldTicks === 0 && holdsEnough(raft, message);
  answerPreVote(raft, message, granted);
}

/**
 * A rejection carries our own term, so that a candidate from the past catches up; a grant echoes the
 * asked-for one.
 */
export function answerPreVote(raft: Replica, message: PreVote, granted: boolean): void {
  traceVote(raft, "preVote", message, granted);
  const term: Term = granted ? message.term : raft.currentTerm;
  const { group, id: from } = raft;
  raft.promise({
    type: "PreVoteResponse",
    group,
    from,
    to: message.from,
    term,
    granted,
    ...knownCommit(raft),
  });
}

function traceVote(
  raft: Replica,
  ballot: Ballot,
  message: RequestVote | PreVote,
  granted: boolean,
): void {
  const { from: candidate, lastLogIndex, lastLogTerm, term } = message;
  raft.trace({
    type: "vote",
    ballot,
    granted,
    term,
    candidate,
    lastLogIndex,
    lastLogTerm,
    votedFor: raft.votedFor,
  });
}

export function handleVoteResponse(
  raft: Replica,
  message: RequestVoteResponse | PreVoteResponse,
): void {
  learnCommit(raft, message);
  const expected =
    raft.role === "preCandidate"
      ? "PreVoteResponse"
      : raft.role === "candidate"
        ? "RequestVoteResponse"
        : null;
  if (message.type !== expected) return raft.drop(message, "unexpected");
  // A grant echoes the term that was asked about. One for an earlier question says nothing of this
  // one: nobody else may have been asked yet.
  if (
    message.type === "PreVoteResponse" &&
    message.granted &&
    message.term !== raft.currentTerm + 1
  )
    return raft.drop(message, "staleTerm");
  // The first answer of a voter stands; repetitions change nothing.
  if (!raft.votes.has(message.from)) raft.votes.set(message.from, message.granted);
  traceCount(raft, message);
  const result = raft.quorumVote((id) => raft.votes.get(id));
  if (result === "lost") raft.becomeFollower(raft.currentTerm, 0);
  if (result !== "won") return;
  if (raft.role === "preCandidate") return askForVotes(raft, false);
  raft.becomeLeader();
  announceLeadership(raft);
}

/** Counts the votes of all who were asked, whether they are voters any more or not. */
function traceCount(raft: Replica, message: RequestVoteResponse | PreVoteResponse): void {
  let grantedCount = 0;
  for (const granted of raft.votes.values()) if (granted) grantedCount++;
  raft.trace({
    type: "voteCounted",
    ballot: message.type === "PreVoteResponse" ? "preVote" : "vote",
    term: raft.currentTerm,
    voter: message.from,
    granted: message.granted,
    grantedCount,
    rejectedCount: raft.votes.size - grantedCount,
  });
}

/**
 * As a follower, forgets who leads. Refused where leases are in use: our shield is what a lease
 * rests on.
 */
export function forgetLeader(raft: Replica): void {
  if (raft.role !== "follower" || raft.leaderId === 0 || raft.config.leaseReads) return;
  raft.reads.refuseAll(raft.readyReads);
  raft.follow(0);
}
