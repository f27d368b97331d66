import { settlesWithin } from "@octopii/common";
import type { BackupHost } from "@octopii/core/embedding";
import { RaftServerError } from "@octopii/raft-server";
import { listHistories, readHead } from "./backup-objects.js";
import { unreadableError } from "./list-backups.js";
import { describeDestination, openDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";
import { restoreIfEmpty } from "./restore-if-empty.js";

/** The longest that an unreachable destination delays the restart of a lease's holder. */
const startCheckTimeoutMs = 3_000;

export const describeLostLease = (id: number, options: BackupConfig): string =>
  `Node ${id} has lost its lease: another node was restored from ${describeDestination(options)} and has taken over. Do not start this node again. To read its data, start it without the backup option, where no client can reach it.`;

/**
 * Runs before a node opens its data directory. Restores it if `restoreIfEmpty` applies.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH` if a restored node has taken over, or as
 *   {@link restoreIfEmpty}.
 */
export async function prepareBackup(
  host: BackupHost,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<void> {
  const { scheduler, logger } = host.dependencies;
  // Fail now on an invalid key or a missing package, and not when this node becomes the leader.
  const destination = await openDestination(options, host.dependencies, signal);
  if (!options.restoreIfEmpty) return;
  await restoreIfEmpty({ host, options, destination, signal });
  const storageId = await host.readStorageId();
  if (storageId === 0) return;
  const reading = readHead(destination);
  if (!(await settlesWithin(reading, startCheckTimeoutMs, scheduler).catch(() => false)))
    return logger.warn(
      { source: describeDestination(options), timeoutMs: startCheckTimeoutMs },
      "Cannot check whether another node has taken over from the backup; starting anyway",
    );
  if ((await reading)?.head.displaced?.includes(storageId))
    throw new RaftServerError(
      "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
      describeLostLease(host.id, options),
    );
}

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
