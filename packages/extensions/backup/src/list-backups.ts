import { checkArgument, checkDependencies, getErrorMessage } from "@octopii/common";
import { CoreError } from "@octopii/core";
import type { BackupMoment, StorageDependencies } from "@octopii/core/embedding";
import { HistoryObjects, listHistories } from "./backup-objects.js";
import { resolveStorageDependencies } from "./dependencies.js";
import { describeDestination, openDestination } from "./open-destination.js";
import { aDestination } from "./options.js";
import type { BackupHistory, BackupSource } from "./types.js";

/**
 * Lists what a continuous backup can restore, oldest history first. It reads only the names of the
 * objects; `replayBackup` verifies their contents.
 * @throws {CoreError} `BACKUP_INVALID` if the destination cannot be read.
 */
export async function listBackups(
  source: BackupSource,
  provided: StorageDependencies = {},
): Promise<BackupHistory[]> {
  checkArgument("listBackups()", "source.destination", source?.destination, aDestination);
  checkDependencies("listBackups()", provided);
  try {
    const destination = await openDestination(source, resolveStorageDependencies(provided));
    const histories: BackupHistory[] = [];
    for (const one of await listHistories(destination)) {
      const ranges = await listRanges(new HistoryObjects(destination, one));
      histories.push({ cluster: one.cluster, clusterId: one.history, ranges });
    }
    return histories;
  } catch (cause) {
    throw unreadableError(source, cause);
  }
}

/** Creates the `BACKUP_INVALID` error for a destination that fails. */
export function unreadableError(source: BackupSource, cause: unknown): CoreError {
  const path = describeDestination(source);
  const message = `Cannot read the backup in ${path}: ${getErrorMessage(cause).replace(/\.$/, "")}. Check the destination and the access to it.`;
  return new CoreError("OCTOPII_CORE_BACKUP_INVALID", message, { cause, details: { path } });
}

const toMoment = ({ index, time, revision }: BackupMoment): BackupMoment => ({
  index,
  time,
  revision,
});

/** A range starts at a snapshot, and lasts as long as the log has no gap. */
async function listRanges(objects: HistoryObjects): Promise<BackupHistory["ranges"]> {
  const ranges: { from: BackupMoment; to: BackupMoment }[] = [];
  for (const snapshot of await objects.listWholeSnapshots()) {
    if (snapshot.index <= (ranges.at(-1)?.to.index ?? 0)) continue;
    const to = await objects.followLog(snapshot);
    ranges.push({ from: toMoment(snapshot), to: toMoment(to) });
  }
  return ranges;
}
