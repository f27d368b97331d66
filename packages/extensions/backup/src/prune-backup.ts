import type { HistoryObjects, SnapshotObject } from "./backup-objects.js";

/**
 * Deletes the objects of one history that no moment after `cutoff` needs. The newest state always
 * stays. A snapshot must be old by both the wall clock and the monotonic clocks of its owners, so
 * that one wrong clock deletes nothing.
 */
export async function pruneBackup(
  objects: HistoryObjects,
  cutoff: Pick<SnapshotObject, "time" | "ageMs">,
): Promise<void> {
  const { destination } = objects;
  const base = (await objects.listWholeSnapshots()).findLast(
    ({ isConfirmed, time, ageMs }) => isConfirmed && time <= cutoff.time && ageMs <= cutoff.ageMs,
  );
  if (base === undefined) return;
  // Once its rival is gone, an object that the head never named would look like a linked one.
  for (const name of await objects.listOrphans()) await destination.delete(name);
  // Snapshots go first, so that an interruption leaves none without its parts or its log.
  for (const folder of ["snapshots", "parts", "log"] as const) {
    // The log object that ends at the snapshot is only useful together with an older snapshot.
    const end = folder === "log" ? base.index + 1 : base.index;
    for await (const name of objects.listBefore(folder, end)) await destination.delete(name);
  }
}
