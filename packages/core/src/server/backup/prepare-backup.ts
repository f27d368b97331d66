import { onAbort, sleep } from "@octopii/common";
import { mismatchError, readIdentity } from "../../storage/directory/identity-file.js";
import type { BackupConfig } from "../../types/node-options.js";
import type { NodeContext } from "../node-context.js";
import { HistoryObjects } from "./backup-objects.js";
import { limitOperations } from "./limit-operations.js";
import { describeDestination, openDestination } from "./open-destination.js";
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
  context: NodeContext,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<void> {
  const { config, dependencies } = context;
  const { fileSystem, scheduler, logger } = dependencies;
  // Fail now on an invalid key or a missing package, and not when this node becomes the leader.
  const destination = await openDestination(options, dependencies);
  if (options.restoreIfEmpty) await restoreIfEmpty(context, options, signal);
  // Only a single node can be superseded, and the old one need not have `restoreIfEmpty`.
  if (config.members.length !== 1) return;
  // Opening the directory reports a file that cannot be read.
  const identity = await readIdentity(fileSystem, config.directory).catch(() => null);
  if (identity === null || identity === "corrupt" || identity.clusterId === 0) return;
  const checking = new AbortController();
  const limited = limitOperations(destination, scheduler, checking.signal);
  const objects = new HistoryObjects(limited, identity.clusterId);
  const timer = scheduler.setTimer(startCheckTimeoutMs, () => checking.abort());
  const stopListening = onAbort(signal, () => checking.abort());
  let isSuperseded: boolean | null = null;
  while (isSuperseded === null && !checking.signal.aborted)
    isSuperseded = await objects
      .isSuperseded()
      .catch(() => sleep(scheduler, retryDelayMs, checking.signal).then(() => null));
  timer.cancel();
  stopListening();
  if (isSuperseded) throw mismatchError(describeSuperseded(config.id, options));
  if (isSuperseded === null && !signal.aborted)
    logger.warn(
      { source: describeDestination(options), timeoutMs: startCheckTimeoutMs },
      "Cannot check whether another node has taken over from the backup; starting anyway",
    );
}
