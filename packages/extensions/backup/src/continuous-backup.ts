import type { BackupExtension } from "@octopii/core/internal";
import { expectNoHistory } from "./expect-no-history.js";
import { NodeBackup } from "./node-backup.js";
import { openDestination } from "./open-destination.js";
import { resolveBackupOptions } from "./options.js";
import { streamHistory } from "./stream-history.js";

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
      expectNoHistory: (dependencies, signal) => expectNoHistory(config, dependencies, signal),
      start: (node) => new NodeBackup(node, config),
    };
  },
  streamHistory,
};
