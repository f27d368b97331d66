import type { BackupExtension } from "@octopii/core/embedding";
import { NodeBackup } from "./node-backup.js";
import { resolveBackupOptions } from "./options.js";
import { expectNoHistory, prepareBackup } from "./prepare-backup.js";
import { streamHistory } from "./stream-history.js";

/**
 * Implements the option `backup` of a node. Pass it to `createNode` of `@octopii/core`, beside the
 * state machine. A store and `octopii node` include it.
 */
export const continuousBackup: BackupExtension = {
  configure(options, isSingle) {
    const config = resolveBackupOptions(options, isSingle);
    return {
      prepare: (host, signal) => prepareBackup(host, config, signal),
      expectNoHistory: (dependencies, signal) => expectNoHistory(config, dependencies, signal),
      start: (node) => new NodeBackup(node, config),
    };
  },
  streamHistory,
};
