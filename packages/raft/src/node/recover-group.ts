import { anObject, checkArgument, getErrorMessage, integer, withMethods } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { emptyConfiguration, encodeConfiguration } from "../configuration/index.ts";
import type { SnapshotStorage } from "../interfaces.ts";
import type { GroupId, Index, SnapshotMetadata, Term } from "../types.ts";
import { checkStores } from "./checked-storage.ts";
import { claimGroup } from "./claim-group.ts";
import { findNewestSnapshot, inconsistent } from "./load-node-start.ts";
import type { RaftNodeDependencies } from "./node-dependencies.ts";

const aLogStorage = withMethods("a log storage", "load", "append", "install");

/** The log and snapshot storage of a stopped node. */
export type GroupStorage = Pick<RaftNodeDependencies<unknown>, "storage" | "snapshots">;

/**
 * The state from which a group would resume using one node's storage. Choose the survivor with the
 * highest `lastTerm`, then the highest `lastIndex`.
 */
export interface GroupRecoveryInfo {
  readonly group: GroupId;
  /** The last entry that would be kept. No earlier entry is missing. */
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /**
   * The last known commit index. If it exceeds `lastIndex`, the entries in between are lost. Later
   * entries may also have been committed.
   */
  readonly commitIndex: Index;
  /** The highest term known to the node. */
  readonly currentTerm: Term;
  /**
   * The snapshot that replaces a log which ends before it or has no matching snapshot; null if the
   * log is kept.
   */
  readonly snapshot: SnapshotMetadata | null;
  /**
   * The group resumes after this index. It may exceed `lastIndex`, because a log never reuses a
   * compacted index.
   */
  readonly resumesAfter: Index;
}

/**
 * Reports the state that {@link recoverGroup} would resume from, without changing anything. Reads
 * the whole log and the required snapshot.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if nothing is recoverable or a snapshot is unreadable,
 *   or an error from storage.
 */
export async function inspectGroup(
  stores: GroupStorage,
  group: GroupId = 0,
): Promise<GroupRecoveryInfo> {
  checkArgument("inspectGroup()", "storage", stores?.storage, aLogStorage);
  checkArgument("inspectGroup()", "group", group, integer(0));
  const { storage, snapshots } = checkStores(stores);
  const stored = await storage.load(group);
  const { hardState, compactedIndex, lastIndex, terms } = stored;
  const all = snapshots === undefined ? [] : await explainSnapshotError(snapshots.list(group));
  const own = findNewestSnapshot(all, stored);
  const isLogReplayable = compactedIndex === 0 || own !== null;
  const lastTerm = terms[terms.length - 1]?.term ?? 0;
  const log = isLogReplayable ? { index: lastIndex, term: lastTerm } : { index: 0, term: 0 };
  // Compare as in an election. A snapshot's entries were committed, so it wins over a shorter or
  // conflicting log.
  const isAhead = (a: Position, b: Position): boolean =>
    a.term > b.term || (a.term === b.term && a.index > b.index);
  const ahead = all.reduce<SnapshotMetadata | null>(
    (best, one) => (isAhead(one, best ?? log) ? one : best),
    null,
  );
  const last = ahead ?? log;
  if (last.index === 0) {
    if (!isLogReplayable && snapshots === undefined)
      throw inconsistent("The log was compacted: provide the snapshots dependency as well.", {
        compactedIndex,
      });
    const problem = isLogReplayable
      ? "The log is empty"
      : `The log starts after entry ${compactedIndex}, but no snapshot covers the earlier entries`;
    throw inconsistent(
      `${problem}, so there is nothing to recover. Use another survivor, or bootstrap a new group.`,
      { compactedIndex },
    );
  }
  const needed = ahead ?? own;
  // Without a target, `copy` only reads the snapshot, which verifies it.
  if (needed !== null && snapshots !== undefined)
    await explainSnapshotError(copy(snapshots, group, needed.index));
  return {
    group,
    lastIndex: last.index,
    lastTerm: last.term,
    commitIndex: Math.max(hardState?.commitIndex ?? 0, needed?.index ?? 0),
    currentTerm: Math.max(hardState?.currentTerm ?? 0, lastTerm, last.term),
    snapshot: ahead,
    resumesAfter: Math.max(last.index, compactedIndex),
  };
}

/**
 * Recovers a group that has permanently lost the disks of most voters. Appends an entry to the
 * stopped `survivor`'s log that makes it the only voter. Everything that {@link inspectGroup} found
 * then counts as committed. Start the survivor and add new members with new ids and empty storage.
 *
 * This breaks Raft's guarantees:
 *
 * - Entries stored only on the lost disks are gone even if acknowledged, and unacknowledged entries
 *   may take effect.
 * - If the other nodes were not lost, there are now two groups. They must never run with their old
 *   storage or receive this group's messages.
 * - Indexes known only to the lost nodes are reused, so discard any that you kept as identifiers.
 * @param found - the result of {@link inspectGroup} for the same storage. Inspect again after a
 *   failure.
 * @returns the index of the appended entry.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if `found` does not match the storage, or an error
 *   from storage.
 * @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if a node is using the group of this storage.
 */
export async function recoverGroup(
  stores: GroupStorage,
  survivor: NodeId,
  found: GroupRecoveryInfo,
): Promise<Index> {
  checkArgument("recoverGroup()", "storage", stores?.storage, aLogStorage);
  checkArgument("recoverGroup()", "survivor", survivor, integer(1));
  checkArgument("recoverGroup()", "found", found, anObject);
  const release = claimGroup("recoverGroup()", stores, found.group);
  return appendRecoveryEntry(stores, survivor, found).finally(release);
}

async function appendRecoveryEntry(
  stores: GroupStorage,
  survivor: NodeId,
  found: GroupRecoveryInfo,
): Promise<Index> {
  const { storage, snapshots } = checkStores(stores);
  const { group, snapshot, resumesAfter } = found;
  const data = encodeConfiguration({ ...emptyConfiguration, voters: [survivor] });
  // The new entry replaces everything after `found.resumesAfter`. If `found` is outdated or from
  // another node, that could truncate the last copy of the log, so the storage is inspected again.
  const now = await inspectGroup(stores, group);
  const fields = ["lastIndex", "lastTerm", "currentTerm", "resumesAfter"] as const;
  if (
    fields.some((field) => now[field] !== found[field]) ||
    now.snapshot?.index !== snapshot?.index
  ) {
    throw inconsistent(
      "The inspection result does not match this storage. Nothing was changed; run inspectGroup() again.",
      { found, now },
    );
  }
  // A start uses any snapshot whose index and term match the log. `currentTerm` covers the terms of
  // all stored snapshots, so none of them can match an entry of the next term.
  const term = found.currentTerm + 1;
  if (snapshot !== null && snapshots !== undefined) {
    // The log was compacted beyond this snapshot, and storage cannot install one below its
    // compacted index. The same data is therefore stored again under that index.
    const isBehind = snapshot.index < resumesAfter;
    const base = isBehind ? { ...snapshot, index: resumesAfter, term } : snapshot;
    if (isBehind) await copy(snapshots, group, snapshot.index, base);
    await storage.install(group, null, base);
  }
  const index = resumesAfter + 1;
  await storage.append(group, { currentTerm: term, votedFor: 0, commitIndex: index }, [
    { index, term, kind: "bootstrap", data },
  ]);
  return index;
}

type Position = Pick<SnapshotMetadata, "index" | "term">;

/** Reads a whole snapshot, and stores a copy under `target` if given. */
async function copy(
  snapshots: SnapshotStorage,
  group: GroupId,
  index: Index,
  target?: SnapshotMetadata,
): Promise<void> {
  const writer = target === undefined ? null : await snapshots.create(group, target);
  try {
    for await (const chunk of snapshots.read(group, index)) await writer?.write(chunk);
    await writer?.commit();
  } finally {
    await writer?.abort();
  }
}

/**
 * Reports an unreadable snapshot, which would also fail a start. The operator decides whether to
 * discard it, since a backup or a retry may recover it.
 */
export async function explainSnapshotError<Value>(reading: Promise<Value>): Promise<Value> {
  try {
    return await reading;
  } catch (error) {
    const why = getErrorMessage(error);
    const remedy =
      "If there is no other survivor, restore a backup, or move that snapshot out of its folder and inspect again.";
    throw inconsistent(`${why} ${remedy}`, {}, error);
  }
}
