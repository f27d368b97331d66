import { selectLinked } from "./backup-head.js";
import type { DataObject, LogObject, SnapshotObject, StoredObjects } from "./backup-objects.js";

/** A history in which each unbroken run of log objects is merged into one. */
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
  const snapshots: SnapshotObject[] = [];
  for await (const snapshot of stored.scanSnapshots(fromIndex)) snapshots.push(snapshot);
  const boundaries = new Set([last, ...snapshots.map((one) => one.previous)]);
  const { log, overlapping } = await mergeRuns(stored.scanLog(fromIndex), boundaries);
  const listed = [...snapshots, ...log, ...overlapping];
  const ids = new Set(listed.map((one) => one.id));
  const named = new Set([last, ...listed.map((one) => one.previous)]);
  // In a copy of a live backup, the head can be older than the objects. Its owner then uploads the
  // same entries again, and deleting those would leave a gap. So an object that is named is never
  // an orphan, and an overlap counts only against one whose predecessor a merge has hidden.
  const strays = new Set(overlapping.filter((one) => !named.has(one.id) && !ids.has(one.previous)));
  const kept = [...log, ...overlapping].filter((one) => !strays.has(one));
  const all = [...snapshots, ...kept.toSorted((a, b) => a.index - b.index)];
  const linked = selectLinked(all, last).filter((one) => fromIndex === 0 || named.has(one.id));
  const successors = new Map(linked.map((one) => [one.previous, one.id]));
  const replaced = all.filter(({ id, previous }) => id !== (successors.get(previous) ?? id));
  return {
    snapshots: await stored.selectWhole(linked.filter((one) => "bytes" in one)),
    log: linked.filter((one) => "firstIndex" in one),
    orphans: [...replaced.filter((one) => !named.has(one.id)), ...strays],
  };
}

const follows = (next: LogObject, object: LogObject): boolean =>
  next.previous === object.id && next.firstIndex === object.index + 1;

/**
 * Merges an object into its predecessor once a successor proves that the head has named it.
 *
 * A merge hides a link, so an orphan that branches off there would seem to have no rival. No run
 * therefore continues past `boundaries`, the IDs at which a snapshot branches off or the head ends.
 * A log object that branches off starts inside the run, and is returned in `overlapping`.
 */
async function mergeRuns(objects: AsyncIterable<LogObject>, boundaries: ReadonlySet<number>) {
  const log: LogObject[] = [];
  const overlapping: LogObject[] = [];
  const runs = new Set<LogObject>();
  const startsInRun = ({ firstIndex }: LogObject): boolean => {
    const start = log.findLastIndex((one) => one.index < firstIndex) + 1;
    return log.slice(start).some((one) => runs.has(one) && one.firstIndex < firstIndex);
  };
  for await (const next of objects) {
    if (startsInRun(next)) {
      overlapping.push(next);
      continue;
    }
    const [run, object] = [log.at(-2), log.at(-1)];
    if (run && object && follows(object, run) && follows(next, object) && !boundaries.has(run.id)) {
      const merged = { ...object, firstIndex: run.firstIndex, previous: run.previous };
      log.splice(-2, 2, merged);
      runs.delete(run);
      runs.add(merged);
    }
    log.push(next);
  }
  return { log, overlapping };
}
