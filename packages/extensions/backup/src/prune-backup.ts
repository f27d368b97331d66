import { HistoryObjects, listHistories } from "./backup-objects.js";

/**
 * Deletes the objects that no moment from `cutoff` on needs. The newest state always stays.
 * @param cutoff - In milliseconds since 1970.
 */
export async function pruneBackup(objects: HistoryObjects, cutoff: number): Promise<void> {
  const { destination } = objects;
  const snapshots = await objects.listSnapshots();
  const newest = snapshots.at(-1);
  if (newest === undefined) return;
  const usedParts = new Set(snapshots.flatMap((one) => objects.listPartNames(one)));
  // Parts without a snapshot are left from a failed upload, unless they are newer.
  for await (const name of objects.listBefore("parts", newest.index + 1))
    if (!usedParts.has(name) && name < objects.getPartName(newest, 0))
      await destination.delete(name);

  const confirmed = (await objects.listWholeSnapshots()).filter((one) => one.isConfirmed);
  if (confirmed.length === 0) return;
  const base = confirmed.findLast((one) => one.time <= cutoff);
  if (base !== undefined) await deleteBefore(objects, base.index);

  const histories = await listHistories(destination);
  const own = histories.find(({ clusterId }) => clusterId === objects.clusterId);
  const line = histories.filter(({ cluster }) => cluster === own?.cluster);
  for (const [at, history] of line.entries()) {
    if (history === own || (line[at + 1]?.time ?? Infinity) > cutoff) return;
    // Any other history may hold the only copy of data that this cluster never had.
    const earlier = new HistoryObjects(destination, history.clusterId);
    if (!(await earlier.isSuperseded())) continue;
    await deleteBefore(earlier, Number.MAX_SAFE_INTEGER);
    await destination.delete(history.name);
  }
}

/**
 * Deletes the snapshots first, so that an interruption leaves none without its parts or its log.
 */
async function deleteBefore(objects: HistoryObjects, index: number): Promise<void> {
  for (const folder of ["snapshots", "parts", "log"] as const) {
    // The log object that ends at `index` is only useful together with an older snapshot.
    const end = folder === "log" ? index + 1 : index;
    for await (const name of objects.listBefore(folder, end))
      await objects.destination.delete(name);
  }
}
