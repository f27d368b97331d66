import type { NodeId } from "@octopii/interfaces";
import type { HardState, Index, TermRun, TraceEvent } from "@octopii/raft";
import type { Elections } from "./elections.ts";
import type { GroupHistory } from "./group-history.ts";
import { ObservedLog } from "./observed-log.ts";
import { hasStored, type ObservedReplica } from "./observed-replica.ts";
import { isQuorum } from "./quorum.ts";
import { OracleViolation } from "./violation.ts";

/**
 * Checks the state that a node recovered from disk, and returns its new observed state. The log may
 * contain only entries that were appended before, and must contain those that the group relies on.
 * @param replicas - the current state of the other nodes, and this node's state before the restart.
 */
export function checkRestart(
  id: NodeId,
  { hardState, lastIndex, terms }: TraceEvent & { readonly type: "restore" },
  replicas: ReadonlyMap<NodeId, ObservedReplica>,
  history: GroupHistory,
  elections: Elections,
): ObservedReplica {
  const log = readLog(id, lastIndex, terms, history);
  const before = replicas.get(id);
  const lostLog = before?.lostLog;
  if (lostLog === undefined) {
    if (before !== undefined)
      elections.restarted(before, hardState.currentTerm, hardState.votedFor);
    checkKept(id, log, replicas, history);
  }
  checkCommitIndex(id, hardState, log, history);
  const { initial } = history.configurations;
  return {
    id,
    log,
    lostLog,
    role: "follower",
    currentTerm: hardState.currentTerm,
    votedFor: hardState.votedFor,
    commitIndex: Math.max(log.base, hardState.commitIndex),
    appliedIndex: 0,
    snapshotIndex: 0,
    // A node that joined later knows no members until it applies the bootstrap entry.
    active: initial.configuration.voters.includes(id)
      ? initial
      : { index: 0, configuration: emptyConfiguration },
  };
}

const emptyConfiguration = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

function readLog(
  id: NodeId,
  lastIndex: Index,
  runs: readonly TermRun[],
  history: GroupHistory,
): ObservedLog {
  const { firstIndex: compactedIndex, term: compactedTerm } = runs[0] as TermRun;
  const log = new ObservedLog(history.baseAt(id, compactedIndex, compactedTerm));
  for (let index = compactedIndex + 1, run = 0; index <= lastIndex; index++) {
    while ((runs[run + 1]?.firstIndex ?? Number.POSITIVE_INFINITY) <= index) run++;
    const { term } = runs[run] as TermRun;
    const hash = history.getHash(index, term);
    if (hash === undefined)
      throw new OracleViolation(
        "phantom entry",
        `node ${id} restarted with entry ${index} of term ${term}, which no node appended`,
      );
    if (!history.follows(hash, log.hashAt(index - 1) as number))
      throw new OracleViolation(
        "phantom entry",
        `node ${id} restarted with entry ${index} of term ${term} after the wrong predecessor`,
      );
    log.append(term, hash);
  }
  return log;
}

/**
 * Checks that the quorum that committed the latest entry still holds it. Otherwise a node
 * acknowledged an entry that was not on its disk.
 */
function checkKept(
  id: NodeId,
  log: ObservedLog,
  replicas: ReadonlyMap<NodeId, ObservedReplica>,
  history: GroupHistory,
): void {
  const commit = history.newestCommit;
  if (commit === null) return;
  const { index, configuration } = commit;
  const hash = history.committedHash(index) as number;
  const holds = (voter: NodeId): boolean =>
    voter === id ? log.holds(index, hash) : hasStored(replicas.get(voter), index, hash);
  if (holds(id) || isQuorum(configuration, holds)) return;
  throw new OracleViolation(
    "durability",
    `node ${id} restarted without entry ${index}, whose commit depended on its acknowledgement`,
  );
}

function checkCommitIndex(
  id: NodeId,
  { commitIndex }: HardState,
  log: ObservedLog,
  history: GroupHistory,
): void {
  if (commitIndex === 0) return;
  const hash = history.committedHash(commitIndex);
  if (hash === undefined || !log.holds(commitIndex, hash))
    throw new OracleViolation(
      "commit",
      `node ${id} restarted with commit index ${commitIndex}, but its log lacks that committed entry`,
    );
}
