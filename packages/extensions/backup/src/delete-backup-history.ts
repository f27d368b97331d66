import { getErrorMessage } from "@octopii/common";
import { CoreError } from "@octopii/core";
import type { StorageDependencies } from "@octopii/core/internal";
import { listHistories } from "./backup-objects.ts";
import { describeDestination, openDestination } from "./open-destination.ts";
import { checkSource } from "./options.ts";
import { deleteObjects } from "./run-concurrently.ts";
import type { BackupDestination, BackupSource } from "./types.ts";

/**
 * Deletes an earlier history of a continuous backup. Needs no key, and can be repeated after a
 * failure.
 * @param history - An ID from `listBackups`.
 * @throws {CoreError} `BACKUP_FAILED` if a request fails, or if the history is unknown or current.
 */
export async function deleteBackupHistory(
  source: BackupSource,
  history: number,
  provided: StorageDependencies = {},
): Promise<void> {
  checkSource("deleteBackupHistory()", source, provided);
  const destination = await openDestination(source, provided);
  try {
    const all = await listHistories(destination);
    const ids = all.map((one) => one.history);
    const isInHead = all.some((one) => one.history === history && one.clusterId !== null);
    if (isInHead || history === ids.at(-1)) throw new Error("it is the current history");
    if (!ids.includes(history)) throw new Error('it does not exist. See "octopii backup list"');
    await deleteHistory(destination, history);
  } catch (cause) {
    const message = `Cannot delete history ${history} in ${describeDestination(source)}: ${getErrorMessage(cause)}.`;
    throw new CoreError("OCTOPII_CORE_BACKUP_FAILED", message, { cause });
  }
}

async function deleteHistory(destination: BackupDestination, history: number): Promise<void> {
  async function* listFolder(folder: string): AsyncGenerator<string, void, void> {
    for await (const name of destination.list(folder)) yield `${folder}/${name}`;
  }
  // The snapshots go first, so that a partly deleted history has no moment to restore.
  for (const kind of ["snapshots", "parts", "log", "files", "pruned"])
    await deleteObjects(destination, listFolder(`${history}/${kind}`));
  const field = `.${String(history).padStart(16, "0")}.`;
  for await (const name of destination.list("histories")) {
    // A record's name starts with a sequence number of 16 digits, followed by the history's ID.
    if (!name.startsWith(field, 16)) continue;
    // The record also says where the previous history ends, so it stays with the ID 0.
    await destination.put(
      `histories/${name.replace(field, `.${"0".repeat(16)}.`)}`,
      new Uint8Array(0),
    );
    await destination.delete(`histories/${name}`);
  }
}
