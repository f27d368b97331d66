import type { Message, Quiesce, Wake } from "../messages.js";
import type { RaftInput } from "./input-output.js";
import type { RaftState } from "./raft-state.js";
import { sendPeriodicHeartbeat } from "./read-index.js";
import { isResponse } from "./well-formed.js";

/**
 * An idle group stops its heartbeats and election timers. Safety never depends on ticks, so this
 * can only cost time. A follower that misses the `Quiesce` message starts a pre-vote after its
 * timeout, which wakes the group. Source: dragonboat's quiesce; CockroachDB's quiescent ranges.
 */

/**
 * Called on every leader tick.
 * @returns whether the group became quiescent.
 */
export function quiesceIfIdle(raft: RaftState): boolean {
  if (raft.config.quiesceTicks === 0) return false;
  raft.idleTicks = isIdle(raft) ? raft.idleTicks + 1 : 0;
  if (raft.idleTicks < raft.config.quiesceTicks) return false;
  const { group, id: from, currentTerm: term, log } = raft;
  for (const { id: to } of raft.progress)
    if (to !== from)
      raft.send({ type: "Quiesce", group, from, to, term, commitIndex: log.committedIndex });
  setQuiescent(raft, true);
  return true;
}

/**
 * Requires every member to be active and up to date. An absent member would miss `Quiesce` and
 * might never wake the group.
 */
function isIdle({ id, log, reads, transferTarget, progress }: RaftState): boolean {
  if (log.appliedIndex < log.lastIndex || reads.size > 0 || transferTarget !== 0) return false;
  return progress.every(
    (one) => one.matchIndex === log.lastIndex && (one.id === id || one.isResponsive),
  );
}

export function handleQuiesce(raft: RaftState, message: Quiesce): void {
  if (raft.isRecovering) return raft.drop(message, "unexpected");
  // Newer entries may have overtaken the message.
  if (raft.config.quiesceTicks === 0 || message.commitIndex !== raft.log.lastIndex)
    return raft.drop(message, "unexpected");
  // An idle leader's last entry is from its own term. Any other entry is from a rolled-back disk.
  if (raft.log.lastTerm !== message.term) return raft.drop(message, "unexpected");
  raft.commitTo(message.commitIndex);
  setQuiescent(raft, true);
}

/**
 * Wakes this node if the input needs it. A follower also wakes the voters, so that their election
 * timers run if the leader is gone.
 */
export function wakeForInput(raft: RaftState, input: RaftInput): void {
  if (!needsWake(raft, input)) return;
  if (raft.isQuiescent && raft.role !== "leader") wakeVoters(raft);
  wake(raft);
}

function needsWake(raft: RaftState, input: RaftInput): boolean {
  if (
    input.wake === true ||
    input.campaign === true ||
    input.requestCampaign === true ||
    input.forgetLeader === true ||
    input.refused?.includes(raft.leaderId) === true
  )
    return true;
  if (
    input.transferTo !== undefined ||
    input.change !== undefined ||
    isNonEmpty(input.proposals) ||
    isNonEmpty(input.reads)
  )
    return true;
  // A network shared by several groups reports every unreachable peer to each group.
  return input.unreachable?.some((id) => raft.isMember(id)) ?? false;
}

const isNonEmpty = (list: readonly unknown[] | undefined): boolean =>
  list !== undefined && list.length > 0;

export function handleWake(raft: RaftState, message: Wake): void {
  if (raft.config.quiesceTicks === 0) raft.drop(message, "unexpected");
  else if (!raft.isMember(message.from)) raft.drop(message, "unknownSender");
  else wake(raft);
}

/** Every message wakes the node, except responses to the last heartbeats. */
export function wakeForMessage(raft: RaftState, message: Message): void {
  if (raft.config.quiesceTicks === 0 || (isResponse(message) && message.term <= raft.currentTerm))
    return;
  // A node that missed its own removal sends pre-votes indefinitely.
  if (
    message.type === "PreVote" &&
    !raft.isMember(message.from) &&
    !raft.log.isUpToDate(message.lastLogIndex, message.lastLogTerm)
  )
    return;
  wake(raft);
}

/**
 * Called on every tick of a leaderless follower. The leader may be quiescent, so this wakes the
 * voters on the first tick and once per election timeout.
 */
export function wakeLeader(raft: RaftState): void {
  const { quiesceTicks, electionTicks } = raft.config;
  if (quiesceTicks > 0 && raft.tickCount % electionTicks === 1 && raft.isMember(raft.id))
    wakeVoters(raft);
}

function wakeVoters(raft: RaftState): void {
  const { group, id: from, currentTerm: term, configuration } = raft;
  for (const to of new Set([...configuration.voters, ...configuration.votersOutgoing]))
    if (to !== from) raft.send({ type: "Wake", group, from, to, term });
}

function wake(raft: RaftState): void {
  raft.idleTicks = 0;
  if (!raft.isQuiescent) return;
  setQuiescent(raft, false);
  // This step's ticks elapsed during quiescence, so they must not count.
  raft.electionElapsedTicks = -raft.ticksToCount;
  if (raft.role === "leader") sendPeriodicHeartbeat(raft);
}

function setQuiescent(raft: RaftState, isQuiescent: boolean): void {
  raft.isQuiescent = isQuiescent;
  raft.trace({ type: "quiescence", isQuiescent });
}
