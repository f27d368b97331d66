import { createLink, type Link } from "./backup-head.js";
import type { SnapshotObject, StoredObjects } from "./backup-objects.js";
import { readOutline } from "./read-outline.js";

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
  for (const one of orphans)
    await destination.delete(
      "bytes" in one ? objects.getSnapshotName(one) : objects.getLogName(one),
    );
  for await (const name of listReplaced(objects, base)) await destination.delete(name);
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
  // Snapshots go first, so that an interruption leaves none without its parts or its log.
  yield* objects.listBefore("snapshots", base.index);
  yield* objects.listBefore("parts", base.index);
  // The log object that ends at the snapshot is only useful together with an older snapshot.
  yield* objects.listBefore("log", base.index + 1);
}

async function hasAny(names: AsyncIterable<string>): Promise<boolean> {
  for await (const _ of names) return true;
  return false;
}
