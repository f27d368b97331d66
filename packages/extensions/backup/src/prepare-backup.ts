import { onAbort, sleep } from "@octopii/common";
import { CoreError } from "@octopii/core";
import type { BackupHost } from "@octopii/core/embedding";
import { HistoryObjects } from "./backup-objects.js";
import { limitOperations } from "./limit-operations.js";
import { describeDestination, openDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";
import { restoreIfEmpty } from "./restore-if-empty.js";

/** The longest that an unreachable destination delays the start of a single node. */
const startCheckTimeoutMs = 3_000;
const retryDelayMs = 300;

export const describeSuperseded = (id: number, options: BackupConfig): string =>
  `Node ${id} is superseded: another node was restored from ${describeDestination(options)} and has taken over. Do not start this node again. To read its data, start it without the backup option, where no client can reach it.`;

/**
 * Runs before a node opens its data directory. Restores it if `restoreIfEmpty` applies.
 * @throws {CoreError} `DATA_DIRECTORY_MISMATCH` if a restored node has taken over, or as
 *   {@link restoreIfEmpty}.
 */
export async function prepareBackup(
  host: BackupHost,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<void> {
  const { dependencies } = host;
  const { scheduler, logger } = dependencies;
  // Fail now on an invalid key or a missing package, and not when this node becomes the leader.
  const destination = await openDestination(options, dependencies);
  if (options.restoreIfEmpty) await restoreIfEmpty(host, options, signal);
  // Only a single node can be superseded, and the old one need not have `restoreIfEmpty`.
  if (host.memberCount !== 1) return;
  const clusterId = await host.readClusterId();
  if (clusterId === 0) return;
  const checking = new AbortController();
  const limited = limitOperations(destination, scheduler, checking.signal);
  const objects = new HistoryObjects(limited, clusterId);
  const timer = scheduler.setTimer(startCheckTimeoutMs, () => checking.abort());
  const stopListening = onAbort(signal, () => checking.abort());
  let isSuperseded: boolean | null = null;
  while (isSuperseded === null && !checking.signal.aborted)
    isSuperseded = await objects
      .isSuperseded()
      .catch(() => sleep(scheduler, retryDelayMs, checking.signal).then(() => null));
  timer.cancel();
  stopListening();
  if (isSuperseded)
    throw new CoreError(
      "OCTOPII_CORE_DATA_DIRECTORY_MISMATCH",
      describeSuperseded(host.id, options),
    );
  if (isSuperseded === null && !signal.aborted)
    logger.warn(
      { source: describeDestination(options), timeoutMs: startCheckTimeoutMs },
      "Cannot check whether another node has taken over from the backup; starting anyway",
    );
}
