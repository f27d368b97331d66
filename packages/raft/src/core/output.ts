import type { HardState } from "../types.js";
import type {
  ApplyRange,
  ChangeResult,
  LogWrite,
  ProposalResult,
  RaftOutput,
} from "./input-output.js";
import type { Replica } from "./replica.js";

const nothing: readonly never[] = [];

/**
 * Entries given to the state machine at once, however small they are: a synchronous one holds up
 * everything else meanwhile, heartbeats too. At 10 µs a command it does so for 10 ms. An
 * asynchronous one passes for one that hangs if a batch takes longer than `stallTimeouts`. From a
 * few hundred on, larger batches are no faster.
 */
const maxApplyEntries = 1_024;

/** Gathers what a step wants done. @param last - the hard state of the newest write so far. */
export function takeOutput(
  raft: Replica,
  last: HardState,
  proposed: ProposalResult | null,
  changed: ChangeResult | null,
): RaftOutput {
  const { messages, fetches, readyReads } = raft;
  // Most steps have little to say, and there are many: what is empty stays for the next.
  if (messages.length > 0) raft.messages = [];
  if (fetches.length > 0) raft.fetches = [];
  if (readyReads.length > 0) raft.readyReads = [];
  return {
    write: takeWrite(raft, last),
    messages: messages.length > 0 ? messages : nothing,
    apply: takeApplicable(raft),
    fetch: fetches.length > 0 ? fetches : nothing,
    proposed,
    changed,
    reads: readyReads.length > 0 ? readyReads : nothing,
    commitBroadcastPending: raft.commitBroadcastPending,
  };
}

function takeWrite(raft: Replica, last: HardState): LogWrite | null {
  const {
    currentTerm,
    votedFor,
    nonVotingUntilIndex,
    promises,
    unwrittenSnapshot: snapshot,
  } = raft;
  const promised =
    currentTerm !== last.currentTerm ||
    votedFor !== last.votedFor ||
    nonVotingUntilIndex !== (last.nonVotingUntilIndex ?? 0);
  const hardState =
    promised || raft.log.committedIndex !== last.commitIndex ? hardStateOf(raft) : null;
  const entries = raft.log.takeUnwritten();
  if (hardState === null && snapshot === null && entries.length === 0 && promises.length === 0)
    return null;
  const releases = promises.length > 0 ? promises : nothing;
  if (promises.length > 0) raft.promises = [];
  const lazy = entries.length === 0 && snapshot === null && !promised;
  const sequence = raft.writes.add(raft.log.lastIndex, releases, lazy);
  raft.unwrittenSnapshot = null;
  // A single voter commits as soon as its own write is durable. Other leaders wait for followers
  // anyway.
  const awaited = releases.length > 0 || snapshot !== null || raft.isOnlyVoter;
  return { sequence, hardState, snapshot, entries, lazy, awaited, releases };
}

function hardStateOf({
  currentTerm,
  votedFor,
  nonVotingUntilIndex,
  log: { committedIndex: commitIndex },
}: Replica): HardState {
  return nonVotingUntilIndex === 0
    ? { currentTerm, votedFor, commitIndex }
    : { currentTerm, votedFor, commitIndex, nonVotingUntilIndex };
}

function takeApplicable(raft: Replica): ApplyRange | null {
  const { log, config } = raft;
  const { applicableIndex } = log;
  // One batch at a time: while the state machine works, the next batch gathers. A snapshot comes
  // before everything that follows it.
  if (
    log.restoringIndex !== 0 ||
    log.applyingIndex !== log.appliedIndex ||
    log.applyingIndex >= applicableIndex
  )
    return null;
  const from = log.applyingIndex + 1;
  const last = Math.min(applicableIndex, from + maxApplyEntries - 1);
  if (!log.isCached(from)) {
    const to = Math.min(last, log.firstCachedIndex - 1);
    log.applyingIndex = to;
    return { from, to, entries: null, hasNext: to < applicableIndex };
  }
  const entries = log.cached(from, last, config.maxApplyBytes);
  const to = from + entries.length - 1;
  log.applyingIndex = to;
  return { from, to, entries, hasNext: to < applicableIndex };
}
