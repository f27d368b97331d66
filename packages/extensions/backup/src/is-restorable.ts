import { type BackupHead, getEnd } from "./backup-head.js";
import { followLog, type StoredObjects } from "./backup-objects.js";
import { readOutline } from "./read-outline.js";

/**
 * Whether a restore would find the objects to reach the head. The objects since the newest snapshot
 * usually prove that, and the older ones are listed only if they do not.
 */
export async function isRestorable(objects: StoredObjects, head: BackupHead): Promise<boolean> {
  // A restore ignores the objects after the head. If the log is behind the snapshot, the links that
  // identify them start before the snapshot, so the listing does too.
  const recentIndex = Math.min(head.snapshot?.index ?? 0, head.position?.index ?? 0);
  for (const fromIndex of [recentIndex, 0]) {
    const { snapshots, log } = await readOutline(objects, head.last, fromIndex);
    const newest = snapshots.at(-1);
    if (newest === undefined) continue;
    const end = followLog(log, newest.index).at(-1) ?? newest;
    if (end.index >= getEnd(head).index) return true;
  }
  return false;
}
