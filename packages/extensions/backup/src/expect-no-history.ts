import { RaftServerError } from "@octopii/raft-server";
import { listHistories } from "./backup-objects.js";
import { unreadableError } from "./list-backups.js";
import { describeDestination, openDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";

/** Implements `ConfiguredBackup.expectNoHistory`. */
export async function expectNoHistory(
  options: BackupConfig,
  dependencies: Parameters<typeof openDestination>[1],
  signal: AbortSignal,
): Promise<void> {
  const destination = await openDestination(options, dependencies, signal);
  const histories = await listHistories(destination).catch((cause: unknown) => {
    signal.throwIfAborted();
    throw unreadableError(options, cause);
  });
  const newest = histories.at(-1);
  if (newest === undefined) return;
  const source = describeDestination(options);
  throw new RaftServerError(
    "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
    `The node has no data, but ${source} has a backup of cluster ${newest.cluster}. Check that the data volume is mounted. If the data is lost, empty the directory and run "octopii restore" with that destination. For a new cluster, choose another destination.`,
  );
}
