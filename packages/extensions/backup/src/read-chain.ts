import {
  type HistoryObject,
  type LogObject,
  type SnapshotObject,
  StoredObjects,
} from "./backup-objects.ts";
import { followHead, selectLinked } from "./links.ts";
import type { BackupDestination } from "./types.ts";

/** The objects of one history that its head reaches. */
export interface Chain {
  readonly names: StoredObjects;
  /** Both lists are ordered by index. */
  readonly snapshots: readonly SnapshotObject[];
  readonly log: readonly LogObject[];
  /** The last entry that was uploaded, even if its object is missing now. */
  readonly endIndex: number;
  /** The last entry whose object exists. */
  readonly storedIndex: number;
  /** The last entry of the objects after the head that were left out as rivals, or 0. */
  readonly undecidedIndex: number;
  /** The member that writes the destination, with the option `perNode`. */
  readonly node: number | undefined;
}

/** Lists the objects of a history, which all stay in memory. A running node uses `readOutline`. */
export async function readChain(
  destination: BackupDestination,
  { history, last, index, clusterId, node }: HistoryObject,
): Promise<Chain> {
  const names = new StoredObjects(destination, history);
  const stored = await Array.fromAsync(names.scanSnapshots());
  const objects = [...stored, ...(await Array.fromAsync(names.scanLog()))];
  // Only the head's history can have grown. The end of any other was recorded by its successor.
  const isOpen = last !== null && clusterId !== null;
  const end = isOpen ? followHead(objects, last) : { last, undecided: [] };
  const linked = selectLinked(objects, end.last, (await names.findBase())?.id);
  const snapshots = linked.filter((one) => "bytes" in one);
  const log = linked.filter((one) => "firstIndex" in one);
  const storedIndex = Math.max(snapshots.at(-1)?.index ?? 0, log.at(-1)?.index ?? 0);
  const endIndex = Math.max(index, storedIndex);
  const undecidedIndex = end.undecided.reduce((max, one) => Math.max(max, one.index), 0);
  return { names, snapshots, log, storedIndex, endIndex, undecidedIndex, node };
}
