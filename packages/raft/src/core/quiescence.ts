import type { Message, Quiesce, Wake } from "../messages.js";
import type { RaftInput } from "./input-output.js";
import { beat } from "./read-index.js";
import type { Replica } from "./replica.js";
import { isResponse } from "./well-formed.js";

/**
 * A group with nothing to do stops its clocks: no heartbeats, no elections. Safety never rests on ticks that pass, so this can cost time only. A follower
 * that misses the word asks for pre-votes when its timeout is over, which wakes all. Source: dragonboat's quiesce; CockroachDB's quiescent ranges.
 */

/** With each tick of a leader. @returns whether the group is quiescent from now on. */
export function quiesceIfIdle(raft: Replica): boolean {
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

/** Every member is there and holds everything: one that is away could not be told, and might never ask. */
function isIdle({ id, log, reads, transferTarget, progress }: Replica): boolean {
  if (log.appliedIndex < log.lastIndex || reads.size > 0 || transferTarget !== 0) return false;
  return progress.every(
    (one) => one.matchIndex === log.lastIndex && (one.id === id || one.worksLately),
  );
}

export function handleQuiesce(raft: Replica, message: Quiesce): void {
  // Entries may have overtaken it.
  if (raft.config.quiesceTicks === 0 || message.commitIndex !== raft.log.lastIndex)
    return raft.drop(message, "unexpected");
  raft.commitTo(message.commitIndex);
  setQuiescent(raft, true);
}

/** Something is wanted of this node. A follower wakes the voters as well: if the leader is gone, their timeouts run beside its own. */
export function wakeForInput(raft: Replica, input: RaftInput): void {
  if (raft.config.quiesceTicks === 0 || !isDemanding(raft, input)) return;
  if (raft.isQuiescent && raft.role !== "leader") wakeVoters(raft);
  wake(raft);
}

function isDemanding(raft: Replica, input: RaftInput): boolean {
  if (
    input.wake === true ||
    input.campaign === true ||
    input.requestCampaign === true ||
    input.forgetLeader === true
  )
    return true;
  if (
    input.transferTo !== undefined ||
    input.change !== undefined ||
    isFilled(input.proposals) ||
    isFilled(input.reads)
  )
    return true;
  // A network that groups share tells each of them of everybody.
  return input.unreachable?.some((id) => raft.isMember(id)) ?? false;
}

const isFilled = (list: readonly unknown[] | undefined): boolean =>
  list !== undefined && list.length > 0;

export function handleWake(raft: Replica, message: Wake): void {
  if (raft.config.quiesceTicks === 0) raft.drop(message, "unexpected");
  else if (!raft.isMember(message.from)) raft.drop(message, "unknownSender");
  else wake(raft);
}

/** Every other message wakes too, but for the answers to the last heartbeats. */
export function wakeForMessage(raft: Replica, message: Message): void {
  if (raft.config.quiesceTicks === 0 || (isResponse(message) && message.term <= raft.currentTerm))
    return;
  // Whoever has missed its removal asks for ever.
  if (
    message.type === "PreVote" &&
    !raft.isMember(message.from) &&
    !raft.log.isUpToDate(message.lastLogIndex, message.lastLogTerm)
  )
    return;
  wake(raft);
}

/** With each tick of a follower that knows no leader: in the first after its start, and once per election timeout. The leader may be asleep. */
export function callForLeader(raft: Replica): void {
  const { quiesceTicks, electionTicks } = raft.config;
  if (quiesceTicks > 0 && raft.tickCount % electionTicks === 1 && raft.isMember(raft.id))
    wakeVoters(raft);
}

function wakeVoters(raft: Replica): void {
  const { group, id: from, currentTerm: term, configuration } = raft;
  for (const to of new Set([...configuration.voters, ...configuration.votersOutgoing]))
    if (to !== from) raft.send({ type: "Wake", group, from, to, term });
}

function wake(raft: Replica): void {
  raft.idleTicks = 0;
  if (!raft.isQuiescent) return;
  setQuiescent(raft, false);
  // Ticks of this step passed while it slept.
  raft.electionElapsedTicks = -raft.ticksToCount;
  if (raft.role !== "leader") return;
  for (const progress of raft.progress) progress.isPresumed = progress.id !== raft.id;
  beat(raft);
}

function setQuiescent(raft: Replica, isQuiescent: boolean): void {
  raft.isQuiescent = isQuiescent;
  raft.trace({ type: "quiescence", isQuiescent });
}
