import { getErrorMessage } from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { emptyConfiguration, encodeConfiguration } from "../configuration/index.js";
import type { SnapshotStorage } from "../ports.js";
import type { GroupId, Index, SnapshotMetadata, Term } from "../types.js";
import type { RaftNodeDependencies } from "./node-ports.js";
import { inconsistent, newestOf } from "./open.js";

/** What a replica that is not running has on its disk: the ports that its node had. */
export type GroupStorage = Pick<RaftNodeDependencies<unknown>, "storage" | "snapshots">;

/**
 * Where a group would go on from with one replica's disk. The survivor to choose has the highest
 * `lastTerm`, and among equals the highest `lastIndex`.
 */
export interface GroupRecoveryInfo {
  readonly group: GroupId;
  /** The last entry that would count; nothing before it is missing. */
  readonly lastIndex: Index;
  readonly lastTerm: Term;
  /**
   * Up to where entries were known to be committed: those beyond `lastIndex` are lost, and those
   * behind this may have been committed, too.
   */
  readonly commitIndex: Index;
  /** The newest term that the replica knew of. */
  readonly currentTerm: Term;
  /**
   * What takes the place of a log that ends before it, or does not reach back to any snapshot; null
   * if the log goes on.
   */
  readonly snapshot: SnapshotMetadata | null;
  /**
   * The index behind which the group goes on: no log gives an index twice, so it may be above
   * `lastIndex`.
   */
  readonly resumesAfter: Index;
}

/**
 * Looks at what {@link recoverGroup} would go on with, and changes nothing. Reads the log, and the
 * snapshot that would be needed, in full.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if that is nothing, or a snapshot cannot be read. Or
 *   what storage throws.
 */
export async function inspectGroup(
  { storage, snapshots }: GroupStorage,
  group: GroupId = 0,
): Promise<GroupRecoveryInfo> {
  const stored = await storage.load(group);
  const { hardState, compactedIndex, lastIndex, terms } = stored;
  const all = snapshots === undefined ? [] : await readable(snapshots.list(group));
  const own = newestOf(all, stored);
  const hasBeginning = compactedIndex === 0 || own !== null;
  const lastTerm = terms[terms.length - 1]?.term ?? 0;
  const log = hasBeginning ? { index: lastIndex, term: lastTerm } : { index: 0, term: 0 };
  // As voters judge each other's logs. What a snapshot holds was committed, so a log that has less,
  // or other entries there, gives way.
  const isAhead = (a: Position, b: Position): boolean =>
    a.term > b.term || (a.term === b.term && a.index > b.index);
  const ahead = all.reduce<SnapshotMetadata | null>(
    (best, one) => (isAhead(one, best ?? log) ? one : best),
    null,
  );
  const last = ahead ?? log;
  if (last.index === 0) {
    if (!hasBeginning && snapshots === undefined)
      throw inconsistent("The log was compacted: give the port snapshots as well.", {
        compactedIndex,
      });
    const problem = hasBeginning
      ? "There is nothing in this log"
      : `The log begins after entry ${compactedIndex}, and no snapshot that holds what was before is there: there is nothing`;
    throw inconsistent(
      `${problem} that a group could go on with; take another survivor, or found a new group.`,
      { compactedIndex },
    );
  }
  const needed = ahead ?? own;
  if (needed !== null && snapshots !== undefined)
    await readable(copy(snapshots, group, needed.index));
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
 * Has a group go on that has lost the disks of most of its voters for ever: makes `survivor` the
 * only voter, by an entry at the end of its log, while it is not running. All that
 * {@link inspectGroup} found counts as committed from then on. Start it, and add others under new
 * ids, with empty storage.
 *
 * This gives up what Raft promises. What only the lost disks held is gone, acknowledged or not;
 * what was never acknowledged may come into effect. And if the others were not lost after all,
 * there are two groups: they must never run again with the storage that they had, nor may this
 * group's messages reach them. Indexes that only they knew are given again: whoever has kept one,
 * as a name for something, must forget it.
 * @param found - what was found in the same storage. After a failure, look again.
 * @returns the index of that entry.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if `found` is not what is there now. Or what storage
 *   throws.
 */
export async function recoverGroup(
  { storage, snapshots }: GroupStorage,
  survivor: NodeId,
  found: GroupRecoveryInfo,
): Promise<Index> {
  const { group, snapshot, resumesAfter } = found;
  const data = encodeConfiguration({ ...emptyConfiguration, voters: [survivor] });
  // This may be the last copy, and by another's survey it would be cut short.
  const now = await inspectGroup({ storage, ...(snapshots !== undefined && { snapshots }) }, group);
  const places = ["lastIndex", "lastTerm", "currentTerm", "resumesAfter"] as const;
  if (
    places.some((place) => now[place] !== found[place]) ||
    now.snapshot?.index !== snapshot?.index
  ) {
    throw inconsistent(
      "The survey is of other storage, or this has changed since. Nothing was done: survey it again.",
      { found, now },
    );
  }
  // Above that of every snapshot, too: none of them can ever pass for one of the new log's.
  const term = found.currentTerm + 1;
  if (snapshot !== null && snapshots !== undefined) {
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

/** Reads a snapshot to its end, and stores it as another one if there is a `target`. */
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
 * A start would stumble over the same snapshot. Whether to do without it is not for us to say: a
 * backup, or another try, may bring it back.
 */
async function readable<Value>(reading: Promise<Value>): Promise<Value> {
  try {
    return await reading;
  } catch (error) {
    const why = getErrorMessage(error);
    const remedy =
      "Where no other survivor is left, take that snapshot away, and look at what there is without it.";
    throw inconsistent(`${why} ${remedy}`, {}, error);
  }
}
