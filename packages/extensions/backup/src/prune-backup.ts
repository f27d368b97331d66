import { hasAny, type SnapshotObject, type StoredObjects } from "./backup-objects.ts";
import { pruneFiles } from "./file-objects.ts";
import { createLink, type Link } from "./links.ts";
import { readOutline } from "./read-outline.ts";
import { deleteObjects } from "./run-concurrently.ts";

/**
 * Deletes the objects of one history that no moment after `cutoff` needs. The newest state always
 * stays. A snapshot must be old by both the wall clock and the monotonic clocks of its owners, so
 * that one wrong clock deletes nothing.
 * @param last - The head's `last`.
 */
export async function pruneBackup(
  objects: StoredObjects,
  last: number,
  cutoff: Pick<SnapshotObject, "time" | "ageMs">,
): Promise<void> {
  const { destination } = objects;
  const canBeBase = ({ isConfirmed, time, ageMs }: SnapshotObject): boolean =>
    isConfirmed && time <= cutoff.time && ageMs <= cutoff.ageMs;
  // Objects expire about once a day, and only then is the whole history listed.
  let candidate: SnapshotObject | undefined;
  for await (const one of objects.scanSnapshots()) if (canBeBase(one)) candidate = one;
  if (candidate === undefined || !(await hasAny(listReplaced(objects, candidate)))) return;

  const { snapshots, log, orphans } = await readOutline(objects, last);
  // In a copy of a live backup, a snapshot can have a rival that is named too. A restore accepts it
  // only while its successor exists, which may be among the log objects that it replaces. Pruning
  // therefore waits for the next snapshot.
  const linked = [...snapshots, ...log];
  const base = snapshots.findLast((one) => canBeBase(one) && !hasRival(one, linked));
  if (base === undefined) return;
  // An orphan, which the head never named, is recognized by its rival; see `selectLinked`. Once the
  // rival is pruned, a restore could accept the orphan, so delete the orphans first.
  await deleteObjects(
    destination,
    orphans.map((one) => ("bytes" in one ? objects.getSnapshotName(one) : objects.getLogName(one))),
  );
  // Snapshots go first, so that an interruption leaves none without its parts or its log.
  await deleteObjects(destination, objects.listBefore("snapshots", base.index));
  // The successor that proves the base's place may be deleted next, and a rival that is copied in
  // later would then unlink the base. This record takes over the proof.
  await destination.put(objects.getBaseName(base), new Uint8Array(0));
  // The files go before the rest, whose presence makes the next round finish an interrupted one.
  await pruneFiles(objects, base);
  await deleteObjects(destination, listReplaced(objects, base));
}

/**
 * Returns the names of the snapshots that are older than the last pruning's base, and so must have
 * been copied in. Only whole ones count, because a deposed leader may still store a late object.
 */
export async function findCopiedSnapshots(objects: StoredObjects): Promise<string[]> {
  const base = await objects.findBase();
  if (base === undefined) return [];
  const older: SnapshotObject[] = [];
  for await (const one of objects.scanSnapshots()) if (one.index < base.index) older.push(one);
  if (older.length === 0) return [];
  return (await objects.selectWhole(older)).map((one) => objects.getSnapshotName(one));
}

/** Whether `objects` include or name another object with the same predecessor. */
function hasRival({ id, previous }: Link, objects: readonly Link[]): boolean {
  // Half of an ID is derived from the predecessor. If linking `other` to `previous` reproduces the
  // ID, it has that predecessor, even if its object is no longer listed.
  const isRival = (other: number): boolean =>
    other !== id && other === createLink(previous, other).id;
  return objects.some(
    (one) => (one.previous === previous && one.id !== id) || isRival(one.previous),
  );
}

/** Yields the names of the objects that no moment from `base` on needs. */
async function* listReplaced(objects: StoredObjects, base: SnapshotObject): AsyncIterable<string> {
  yield* objects.listBefore("snapshots", base.index);
  yield* objects.listBefore("parts", base.index);
  // The log object that ends at the snapshot is only useful together with an older snapshot.
  yield* objects.listBefore("log", base.index + 1);
  yield* objects.listBefore("pruned", base.index);
}
