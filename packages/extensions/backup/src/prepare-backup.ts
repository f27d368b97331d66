import type { BackupHost } from "@octopii/core/embedding";
import { openDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";
import { restoreIfEmpty } from "./restore-if-empty.js";

/**
 * Runs before a node opens its data directory. Restores it if `restoreIfEmpty` applies.
 * @throws {CoreError} as {@link restoreIfEmpty}.
 */
export async function prepareBackup(
  host: BackupHost,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<void> {
  // Fail now on an invalid key or a missing package, and not when this node becomes the leader.
  await openDestination(options, host.dependencies);
  if (options.restoreIfEmpty) await restoreIfEmpty(host, options, signal);
}
