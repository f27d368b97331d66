import { type BackupHead, getEnd } from "./backup-head.ts";
import {
  type DataObject,
  followLog,
  type LogObject,
  type SnapshotObject,
  type StoredObjects,
} from "./backup-objects.ts";
import { selectLinked } from "./links.ts";

/**
 * A history in which each unbroken run of log objects is merged into one.
 *
 * An object is linked if it belongs to the history. `selectLinked` explains how that is decided,
 * and what orphans and rivals are.
 */
interface Outline {
  /** The linked snapshots that have all of their parts, oldest first. */
  readonly snapshots: readonly SnapshotObject[];
  /** The linked log, oldest first. A merged run has no name in the destination. */
  readonly log: readonly LogObject[];
  /** The objects in whose place the head has named another one. */
  readonly orphans: readonly DataObject[];
}

/**
 * Lists a history with a few records in memory for each snapshot, gap and failed upload, however
 * many log objects lie between them.
 * @param last - The head's `last`.
 * @param fromIndex - Skips the objects before this index. An orphan's rival may be among them, so
 *   an object then counts as linked only if the head or a successor names it.
 */
export async function readOutline(
  stored: StoredObjects,
  last: number,
  fromIndex = 0,
): Promise<Outline> {
  const snapshots = await Array.fromAsync(stored.scanSnapshots(fromIndex));
  const all = [...snapshots, ...(await readRuns(stored, snapshots, last, fromIndex))];
  const baseId = (await stored.findBase())?.id;
  const named = new Set([last, baseId, ...all.map((one) => one.previous)]);
  const linked = selectLinked(all, last, baseId).filter(
    (one) => fromIndex === 0 || named.has(one.id),
  );
  // A listing can miss an object that is uploaded meanwhile. In a copy of a live backup, the head
  // can be older than the objects, and its owner then uploads the same entries again. So neither a
  // missing predecessor nor an overlap makes an orphan. Only a listed rival does, and only if the
  // history names the rival and not the object.
  const continued = new Set(linked.filter((one) => named.has(one.id)).map((one) => one.previous));
  return {
    snapshots: await stored.selectWhole(linked.filter((one) => "bytes" in one)),
    log: linked.filter((one) => "firstIndex" in one),
    orphans: all.filter((one) => !named.has(one.id) && continued.has(one.previous)),
  };
}

/**
 * Lists the log as runs that end wherever the head ends or another object branches off.
 *
 * A merge hides a link, so an orphan that branches off there would seem to have no rival. If an
 * object's predecessor may be hidden, the log is therefore listed again, and that link is kept.
 */
async function readRuns(
  stored: StoredObjects,
  snapshots: readonly SnapshotObject[],
  last: number,
  fromIndex: number,
): Promise<LogObject[]> {
  const boundaries = new Set([last, ...snapshots.map((one) => one.previous)]);
  const log = await mergeRuns(stored.scanLog(fromIndex), boundaries);
  const ids = new Set([...snapshots, ...log].map((one) => one.id));
  if (log.slice(1).every((one) => ids.has(one.previous))) return log;
  for (const one of log) boundaries.add(one.previous);
  return mergeRuns(stored.scanLog(fromIndex), boundaries);
}

const follows = (next: LogObject, object: LogObject): boolean =>
  next.previous === object.id && next.firstIndex === object.index + 1;

/**
 * Merges an object into its predecessor once a successor proves that the head has named it.
 * @param boundaries - The IDs past which no run continues.
 */
async function mergeRuns(objects: AsyncIterable<LogObject>, boundaries: ReadonlySet<number>) {
  const log: LogObject[] = [];
  for await (const next of objects) {
    const [run, object] = [log.at(-2), log.at(-1)];
    if (run && object && follows(object, run) && follows(next, object) && !boundaries.has(run.id))
      log.splice(-2, 2, { ...object, firstIndex: run.firstIndex, previous: run.previous });
    log.push(next);
  }
  return log;
}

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
