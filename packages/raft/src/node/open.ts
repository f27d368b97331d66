import { untold } from "../core/newcomer.js";
import { RaftError } from "../errors.js";
import type { LogStart } from "../log/raft-log.js";
import type { StoredLog } from "../ports.js";
import type { GroupId, HardState, SnapshotMetadata, TermRun } from "../types.js";
import { refuseMisuse } from "./misuse.js";
import type { RaftNodeDependencies, RaftNodeIdentity } from "./node-ports.js";
import { orAborted, untilAborted } from "./or-aborted.js";

/** A node's initial state, loaded from storage. */
export interface NodeStart {
  readonly group: GroupId;
  readonly hardState: HardState;
  readonly snapshot: SnapshotMetadata | null;
  readonly configuration: RaftNodeIdentity["configuration"];
  readonly log: LogStart;
}

const nothingYet: HardState = { currentTerm: 0, votedFor: 0, commitIndex: 0 };

/**
 * Loads the log and restores the state machine from the newest snapshot that matches it.
 * @throws TypeError or RangeError for invalid arguments.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if acknowledged data is missing.
 */
export async function readStart<Result>(
  identity: RaftNodeIdentity,
  ports: RaftNodeDependencies<Result>,
  signal: AbortSignal = new AbortController().signal,
): Promise<NodeStart> {
  refuseMisuse(identity, ports);
  const { group = 0 } = identity;
  const stored = await orAborted(ports.storage.load(group), signal);
  const snapshots =
    ports.snapshots === undefined ? [] : await orAborted(ports.snapshots.list(group), signal);
  const snapshot = newestOf(snapshots, stored);
  const isNewcomer = identity.configuration.voters.length === 0;
  const hardState = stored.hardState ?? {
    ...nothingYet,
    ...(isNewcomer && { nonVotingUntilIndex: untold }),
  };
  const { compactedIndex, lastIndex, terms } = stored;
  if (hardState.commitIndex > lastIndex) {
    const message = `The log ends at ${lastIndex}, but entry ${hardState.commitIndex} was committed: acknowledged entries are missing from this disk.`;
    throw inconsistent(message, { commitIndex: hardState.commitIndex, lastIndex });
  }
  const lastTerm = terms[terms.length - 1]?.term ?? 0;
  if (lastTerm > hardState.currentTerm) {
    const message = `The log ends with an entry of term ${lastTerm}, but the stored term is ${hardState.currentTerm}: this node's vote is missing from this disk. Replace this node with a new one.`;
    throw inconsistent(message, { lastTerm, currentTerm: hardState.currentTerm });
  }
  if (compactedIndex > 0 && snapshot === null) {
    const message = `The log starts after entry ${compactedIndex}, but no snapshot covers the earlier entries: ${ports.snapshots === undefined ? "provide the snapshots dependency" : "restore the snapshot"}, or replace this node with a new one.`;
    throw inconsistent(message, { compactedIndex });
  }
  if (snapshot !== null && ports.snapshots !== undefined) {
    if (ports.stateMachine.restore === undefined)
      throw inconsistent(
        "Cannot load the stored snapshot: the state machine has no restore() method.",
        {
          index: snapshot.index,
        },
      );
    await ports.stateMachine.restore(
      untilAborted(ports.snapshots.read(group, snapshot.index), signal),
    );
    signal.throwIfAborted();
  }
  const appliedIndex = snapshot?.index ?? 0;
  const commitIndex = Math.max(hardState.commitIndex, appliedIndex);
  const configuration = snapshot?.configuration ?? identity.configuration;
  return {
    group,
    hardState,
    snapshot,
    configuration,
    log: { compactedIndex, lastIndex, terms, commitIndex, appliedIndex },
  };
}

/**
 * Returns the newest snapshot that matches the log. A snapshot beyond the log came from a leader
 * and was not installed before a crash. One with a conflicting term cannot belong to this group.
 */
export function newestOf(
  snapshots: readonly SnapshotMetadata[],
  { compactedIndex, lastIndex, terms }: StoredLog,
): SnapshotMetadata | null {
  const usable = snapshots.filter(
    ({ index, term }) =>
      index >= compactedIndex && index <= lastIndex && termAt(terms, index) === term,
  );
  return usable.reduce<SnapshotMetadata | null>(
    (newest, one) => (newest === null || one.index > newest.index ? one : newest),
    null,
  );
}

function termAt(terms: readonly TermRun[], index: number): number {
  let term = -1;
  for (const run of terms) if (run.firstIndex <= index) term = run.term;
  return term;
}

/** Creates a `STORAGE_INCONSISTENT` error. */
export function inconsistent(
  message: string,
  details: Readonly<Record<string, unknown>>,
  cause?: unknown,
): RaftError {
  return new RaftError("OCTOPII_RAFT_STORAGE_INCONSISTENT", message, {
    outcome: "failed",
    details,
    cause,
  });
}
