import type { BackupExtension } from "@octopii/core/internal";
import { RaftServerError } from "@octopii/raft-server";
import { listHistories } from "./backup-objects.ts";
import { unreadableError } from "./list-backups.ts";
import { NodeBackup } from "./node-backup.ts";
import { describeDestination, openDestination } from "./open-destination.ts";
import { resolveBackupOptions } from "./options.ts";
import { streamHistory } from "./stream-history.ts";

/**
 * Implements the option `backup` of a node. Pass it to `createNode` of `@octopii/core`, beside the
 * state machine. A store and `octopii node` include it.
 */
export const continuousBackup: BackupExtension = {
  configure(options, directory, fileSystem) {
    const config = resolveBackupOptions(options, directory, fileSystem);
    return {
      async prepare(dependencies, signal) {
        // Fail now on an invalid key or a missing package, and not when this node first leads.
        await openDestination(config, dependencies, signal);
      },
      async expectNoHistory(dependencies, signal) {
        const destination = await openDestination(config, dependencies, signal);
        const histories = await listHistories(destination).catch((cause: unknown) => {
          signal.throwIfAborted();
          throw unreadableError(config, cause);
        });
        const newest = histories.at(-1);
        if (newest === undefined) return;
        const source = describeDestination(config);
        throw new RaftServerError(
          "OCTOPII_RAFT_SERVER_DATA_DIRECTORY_MISMATCH",
          `The node has no data, but ${source} has a backup of cluster ${newest.cluster}. Check that the data volume is mounted. If the data is lost, empty the directory and run "octopii restore" with that destination. For a new cluster, choose another destination.`,
        );
      },
      start: (node) => new NodeBackup(node, config),
    };
  },
  streamHistory,
};
