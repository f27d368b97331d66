import type { HardState } from "../types.ts";
import type {
  ApplyRange,
  ChangeResult,
  LogWrite,
  ProposalResult,
  RaftOutput,
} from "./input-output.ts";
import type { RaftState } from "./raft-state.ts";

const nothing: readonly never[] = [];

/**
 * The maximum number of entries per apply batch. An asynchronous state machine counts as stalled
 * if a batch exceeds `stallTimeouts`. Batches larger than a few hundred entries are no faster.
 */
const maxApplyEntries = 1_024;

/**
 * Collects the output of a step.
 * @param last - the hard state of the latest write.
 */
export function takeOutput(
  raft: RaftState,
  last: HardState,
  proposed: ProposalResult | null,
  changed: ChangeResult | null,
): RaftOutput {
  const { messages, fetches, readyReads } = raft;
  // Most steps output little, so reuse the empty arrays.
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

function takeWrite(raft: RaftState, last: HardState): LogWrite | null {
  const {
    currentTerm,
    votedFor,
    nonVotingUntilIndex,
    messagesAfterAppend,
    unwrittenSnapshot: snapshot,
  } = raft;
  // A crash that lost one of these fields could let the node vote twice in a term, or vote after
  // losing data. It can learn a lost commit index again, so that alone causes no fsync.
  const mustSync =
    currentTerm !== last.currentTerm ||
    votedFor !== last.votedFor ||
    nonVotingUntilIndex !== (last.nonVotingUntilIndex ?? 0);
  const hardState =
    mustSync || raft.log.committedIndex !== last.commitIndex ? getHardState(raft) : null;
  const entries = raft.log.takeUnwritten();
  if (
    hardState === null &&
    snapshot === null &&
    entries.length === 0 &&
    messagesAfterAppend.length === 0
  )
    return null;
  const releases = messagesAfterAppend.length > 0 ? messagesAfterAppend : nothing;
  if (messagesAfterAppend.length > 0) raft.messagesAfterAppend = [];
  // A lazy write needs no fsync. It only carries a commit index, or holds messages back until the
  // earlier writes are durable.
  const lazy = entries.length === 0 && snapshot === null && !mustSync;
  const sequence = raft.writes.add(raft.log.lastIndex, releases, lazy);
  raft.unwrittenSnapshot = null;
  // A single voter commits as soon as its own write is durable. Other leaders wait for followers
  // anyway.
  const awaited = releases.length > 0 || snapshot !== null || raft.isOnlyVoter;
  return { sequence, hardState, snapshot, entries, lazy, awaited, releases };
}

function getHardState({
  currentTerm,
  votedFor,
  nonVotingUntilIndex,
  log: { committedIndex: commitIndex },
}: RaftState): HardState {
  return nonVotingUntilIndex === 0
    ? { currentTerm, votedFor, commitIndex }
    : { currentTerm, votedFor, commitIndex, nonVotingUntilIndex };
}

function takeApplicable(raft: RaftState): ApplyRange | null {
  const { log, config } = raft;
  const { applicableIndex } = log;
  // Apply one batch at a time while the next accumulates. A pending restore comes first.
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
