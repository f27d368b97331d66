import { adaptLogger, checkDependencies, ifMissing, noopLogger } from "@octopii/common";
import { type GroupRecoveryInfo, inspectGroup, recoverGroup } from "@octopii/raft";
import { WalLogStorage } from "@octopii/raft-server";
import { nodeFileSystem, systemClock, systemRandom, systemScheduler } from "@octopii/system";
import { isWalrusError, type Walrus } from "@octopii/walrus";
import { repairWalrus } from "@octopii/walrus/tools";
import {
  createDataDirectory,
  createSnapshotStorage,
  openLog,
  type StorageContext,
} from "../disk/open-storage.js";
import { loadCertificates } from "../network/certificates/certificate-files.js";
import type { NodeDependencies } from "../options/dependencies.js";
import { resolveNodeOptions } from "../options/resolve-options.js";
import type { DataDirectory } from "../storage/directory/data-directory.js";
import { CoreError } from "../types/errors.js";
import type { NodeOptions } from "../types/node-options.js";
import { NodeSalvage, type SalvageInfo } from "./node-salvage.js";

/**
 * The log that {@link recoverCluster} would keep from a stopped node. Among several surviving
 * nodes, choose the one with the highest `lastTerm`, then the highest `lastIndex`.
 */
export interface RecoveryInfo {
  /** The ID of the node, which `discovery` derives from the host name. */
  readonly nodeId: number;
  /** The cluster ID before the recovery, which identifies the history in a continuous backup. */
  readonly clusterId: number;
  readonly lastTerm: number;
  /** The last entry that would be kept. No earlier entry is missing. */
  readonly lastIndex: number;
  /**
   * The node's last known commit index. Committed entries after `lastIndex` are lost. Entries after
   * this index may also have been committed.
   */
  readonly commitIndex: number;
  /** Present if the log is corrupt, lost data in a repair, or was quarantined. */
  readonly salvage?: SalvageInfo;
  /**
   * The folders that keep the old files of a persistent state machine, if any. They may hold writes
   * that the log has lost. The node rebuilds its state and never reads them.
   */
  readonly stateBackups?: readonly string[];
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
  return recoverNode(options, provided, { dryRun: true });
}

/**
 * Recovers a cluster that has permanently lost its quorum, by making this stopped node its only
 * member. The node keeps everything its log and snapshots still contain. Start it as usual
 * afterwards, and add other nodes with new IDs and empty directories. With `discovery`, the other
 * replicas keep their IDs: stop all of them, and empty their directories before they start again.
 *
 * A corrupt or quarantined log is repaired. The node keeps the entries up to the first gap that its
 * snapshot does not cover. The damaged files stay in the quarantine or in `log/repair-backup-N`.
 *
 * This breaks Raft's guarantees:
 * - Entries stored only on the lost disks are gone, even if they were acknowledged, and
 *   unacknowledged commands may take effect. A continuous backup may have them: unlike
 *   `octopii recover`, this function does not compare the node with it.
 * - Old members are rejected if they return, but a quorum of them would form a separate cluster.
 *   Make sure they never run again.
 * - Restart programs that had open sessions, because the cluster may reuse the ID of a lost
 *   session.
 *
 * The errors below leave the data unchanged. After any other failure, call this function again.
 * @returns The log that was kept.
 * @throws {CoreError} `CONFIGURATION_INVALID`, `DATA_DIRECTORY_MISMATCH`, or `LOG_MISSING` if the
 *   node never had a log or its quarantined files are unusable.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if the remaining data is unusable or a snapshot is
 *   corrupt.
 * @throws {WalrusError} if the log is locked by a running node.
 */
export function recoverCluster(
  options: NodeOptions,
  provided: StorageDependencies = {},
): Promise<RecoveryInfo> {
  return recoverNode(options, provided, { dryRun: false });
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

async function recoverNode(
  options: NodeOptions,
  provided: StorageDependencies,
  { dryRun }: { dryRun: boolean },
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
  const context = { config, dependencies };
  const { stateBackups, moveStateTo } = await planStateBackups(context, directory);
  const { clusterId } = directory.state;
  // The log stores the commit index only with the next write, so the applied index may be later.
  await directory.verifyLogEnd(Infinity);
  const describe = ({ lastTerm, lastIndex, commitIndex }: GroupRecoveryInfo): RecoveryInfo => ({
    nodeId: config.id,
    clusterId,
    lastTerm,
    lastIndex,
    commitIndex: Math.max(commitIndex, directory.appliedIndex),
    ...(stateBackups.length > 0 && { stateBackups }),
  });
  const intact = await openIntactLog(context, directory, dryRun);
  if (intact !== null)
    return describe(await recoverFromLog(context, directory, intact, { dryRun, moveStateTo }));
  const files = new NodeSalvage(context, directory);
  const { found, salvage } = await files.findBest();
  if (dryRun) return { ...describe(found), salvage };
  await files.restore(salvage.source);
  const wal = await openLog(context, directory, { allowDataLoss: true });
  const kept = await recoverFromLog(context, directory, wal, { dryRun, moveStateTo });
  return { ...describe(kept), salvage };
}

/** Lists the folders with old state, including a new one if `state` has files. Changes nothing. */
async function planStateBackups(
  { config, dependencies }: StorageContext,
  directory: DataDirectory,
): Promise<{ stateBackups: string[]; moveStateTo: string | null }> {
  const list = (path: string) =>
    dependencies.fileSystem.readDirectory(path).catch(ifMissing<string[]>([]));
  const stateBackups = (await list(config.directory))
    .filter((name) => name.startsWith("state-backup-"))
    .map((name) => `${config.directory}/${name}`);
  for (const folder of await directory.quarantine.listUnrepaired())
    if ((await list(`${folder}/state`)).length > 0) stateBackups.push(`${folder}/state`);
  if ((await list(`${config.directory}/state`)).length === 0)
    return { stateBackups, moveStateTo: null };
  for (let number = 1; ; number++) {
    const moveStateTo = `${config.directory}/state-backup-${number}`;
    if (!stateBackups.includes(moveStateTo))
      return { stateBackups: [...stateBackups, moveStateTo], moveStateTo };
  }
}

/** Returns null if the log is corrupt or lost data, or if a quarantined one may have more. */
async function openIntactLog(
  context: StorageContext,
  directory: DataDirectory,
  dryRun: boolean,
): Promise<Walrus | null> {
  const hasQuarantine = (await directory.quarantine.listUnrepaired()).length > 0;
  try {
    const wal = await openLog(context, directory, { allowDataLoss: true });
    if (wal.status().logId === directory.expectedLogId && !hasQuarantine) return wal;
    await wal.close();
  } catch (error) {
    const { fileSystem } = context.dependencies;
    if (isWalrusError(error, "OCTOPII_WALRUS_REPAIR_INTERRUPTED") && !dryRun)
      await repairWalrus(directory.logPath, {}, { fileSystem });
    else if (!isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) throw error;
  }
  return null;
}

/** Inspects the log, makes the node the only member unless `dryRun`, and closes `wal`. */
async function recoverFromLog(
  context: StorageContext,
  directory: DataDirectory,
  wal: Walrus,
  { dryRun, moveStateTo }: { dryRun: boolean; moveStateTo: string | null },
): Promise<GroupRecoveryInfo> {
  let found: GroupRecoveryInfo;
  try {
    const stores = { storage: new WalLogStorage(wal), snapshots: createSnapshotStorage(context) };
    found = await inspectGroup(stores);
    if (!dryRun) {
      if (moveStateTo !== null) {
        const { config, dependencies } = context;
        await dependencies.fileSystem.rename(`${config.directory}/state`, moveStateTo);
        await dependencies.fileSystem.syncDirectory(config.directory);
      }
      // Change the cluster ID first. After a crash here the node matches no cluster, and another
      // call completes the recovery.
      await directory.startNewCluster();
      await directory.record(wal.status().logId);
      await recoverGroup(stores, context.config.id, found);
    }
  } catch (error) {
    // Report the original error, not a failure to close.
    await wal.close().catch(() => undefined);
    throw error;
  }
  await wal.close();
  return found;
}
