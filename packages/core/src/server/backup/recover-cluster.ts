import { adaptLogger, checkDependencies, getErrorMessage, noopLogger } from "@octopii/common";
import {
  type GroupRecoveryInfo,
  type GroupStorage,
  inspectGroup,
  recoverGroup,
} from "@octopii/raft";
import { WalLogStorage } from "@octopii/raft/adapters";
import { nodeFileSystem, systemClock, systemRandom, systemScheduler } from "@octopii/system";
import type { Walrus } from "@octopii/walrus";
import { loadCertificates } from "../../network/certificates/certificate-files.js";
import type { DataDirectory } from "../../storage/directory/data-directory.js";
import { CoreError } from "../../types/errors.js";
import type { NodeOptions } from "../../types/node-options.js";
import {
  createDataDirectory,
  createSnapshotStorage,
  isDamage,
  openLog,
  type StorageContext,
} from "../disk/open-storage.js";
import type { NodeDependencies } from "../options/dependencies.js";
import { resolveNodeOptions } from "../options/resolve-options.js";

/**
 * The log that {@link recoverCluster} would keep from a stopped node. Among several surviving
 * nodes, choose the one with the highest `lastTerm`, then the highest `lastIndex`.
 */
export interface RecoveryInfo {
  /** The ID of the node, which `discovery` derives from the host name. */
  readonly nodeId: number;
  readonly lastTerm: number;
  /** The last entry that would be kept. No earlier entry is missing. */
  readonly lastIndex: number;
  /**
   * The node's last known commit index. Committed entries after `lastIndex` are lost. Entries after
   * this index may also have been committed.
   */
  readonly commitIndex: number;
}

/** The dependencies of the functions that work on the files of a stopped node. */
export type StorageDependencies = Pick<
  NodeDependencies,
  "fileSystem" | "clock" | "scheduler" | "random" | "logger"
>;

/**
 * Reports what {@link recoverCluster} would keep from a stopped node. Use it to choose among
 * surviving nodes.
 * @throws {CoreError} as {@link recoverCluster}.
 */
export function inspectNode(
  options: NodeOptions,
  provided: StorageDependencies = {},
): Promise<RecoveryInfo> {
  return withSurvivor(options, provided, () => undefined);
}

/**
 * Recovers a cluster that has permanently lost its quorum, by making this stopped node its only
 * member. The node keeps everything its log and snapshots still contain. Start it as usual
 * afterwards, and add other nodes with new IDs and empty directories. With `discovery`, the other
 * replicas keep their IDs: stop all of them, and empty their directories before they start again.
 *
 * This breaks Raft's guarantees:
 * - Entries stored only on the lost disks are gone, even if they were acknowledged, and
 *   unacknowledged commands may take effect.
 * - Old members are rejected if they return, but a quorum of them would form a separate cluster.
 *   Make sure they never run again.
 * - Restart programs that had open sessions, because the cluster may reuse the ID of a lost
 *   session.
 *
 * The errors below leave the data unchanged. After any other failure, call this function again.
 * @returns The log that was kept.
 * @throws {CoreError} `CONFIGURATION_INVALID`, `DATA_DIRECTORY_MISMATCH`, or `LOG_MISSING` if the
 *   node never had a log or its files are quarantined.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if the remaining data is unusable or a snapshot is
 *   corrupt.
 * @throws {WalrusError} if the log is corrupt or locked by a running node.
 */
export function recoverCluster(
  options: NodeOptions,
  provided: StorageDependencies = {},
): Promise<RecoveryInfo> {
  return withSurvivor(options, provided, async ({ id, directory, wal, groupStorage, found }) => {
    // Change the cluster ID first. After a crash here the node matches no cluster, and another call
    // completes the recovery.
    await directory.startNewCluster();
    await directory.record(wal.status().logId);
    await recoverGroup(groupStorage, id, found);
  });
}

/** Fills in the defaults. */
export function resolveStorageDependencies(
  provided: StorageDependencies,
): StorageContext["dependencies"] {
  return {
    fileSystem: provided.fileSystem ?? nodeFileSystem,
    clock: provided.clock ?? systemClock,
    scheduler: provided.scheduler ?? systemScheduler,
    random: provided.random ?? systemRandom,
    logger: adaptLogger(provided.logger ?? noopLogger),
  };
}

interface Survivor {
  readonly id: number;
  readonly directory: DataDirectory;
  readonly wal: Walrus;
  readonly groupStorage: GroupStorage;
  readonly found: GroupRecoveryInfo;
}

async function withSurvivor(
  options: NodeOptions,
  provided: StorageDependencies,
  use: (survivor: Survivor) => Promise<void> | undefined,
): Promise<RecoveryInfo> {
  checkDependencies("Recovery", provided);
  const config = resolveNodeOptions(options, true);
  const dependencies = resolveStorageDependencies(provided);
  const directory = createDataDirectory({
    config: await loadCertificates(config, dependencies.fileSystem),
    dependencies,
  });
  const damage = await directory.check();
  if (damage !== null) {
    const message = `${damage} Start and stop the node once, so that it quarantines its files, then run the recovery again.`;
    throw new CoreError("OCTOPII_CORE_LOG_MISSING", message);
  }
  if (directory.expectedLogId === null) {
    const message = `${config.directory} contains no log to recover from. Use another surviving node, or bootstrap a new cluster with empty directories.`;
    throw new CoreError("OCTOPII_CORE_LOG_MISSING", message);
  }
  const wal = await openLog({ config, dependencies }, directory, { allowDataLoss: true });
  let info: RecoveryInfo;
  try {
    const groupStorage = {
      storage: new WalLogStorage(wal),
      snapshots: createSnapshotStorage({ config, dependencies }),
    };
    const found = await inspectGroup(groupStorage);
    await use({ id: config.id, directory, wal, groupStorage, found });
    const { lastTerm, lastIndex, commitIndex } = found;
    info = { nodeId: config.id, lastTerm, lastIndex, commitIndex };
  } catch (error) {
    // Report the original error, not a failure to close.
    await wal.close().catch(() => undefined);
    const [folder] = await directory.quarantine.listUnrepaired();
    if (folder === undefined || !isDamage(error)) throw error;
    const message = `${getErrorMessage(error)} The damaged files of this node are in ${folder}. If no other node has the data, replace the log and snapshots directories in ${config.directory} with copies of those in that folder, run "octopii wal repair" if the log is corrupt, and run the recovery again.`;
    throw new CoreError("OCTOPII_CORE_LOG_MISSING", message, { cause: error });
  }
  await wal.close();
  return info;
}
