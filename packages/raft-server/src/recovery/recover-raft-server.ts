import {
  aFunction,
  anObject,
  aPath,
  aString,
  boolean,
  checkArgument,
  checkDependencies,
  checkOptions,
  getErrorCode,
  integer,
} from "@octopii/common";
import { type GroupRecoveryInfo, inspectGroup, recoverGroup } from "@octopii/raft";
import { resolvePath } from "@octopii/system";
import { isWalrusError } from "@octopii/walrus";
import { repairWalrus } from "@octopii/walrus/tools";
import { DataDirectory } from "../directory/data-directory.ts";
import { type OpenedLog, openLog } from "../directory/open-log.ts";
import {
  createSnapshotStorage,
  type DirectoryOwner,
  resolveStorageDependencies,
  type StorageContext,
  type StorageDependencies,
  type StorageOptions,
} from "../directory/storage-context.ts";
import { logMissingError, mismatchError } from "../errors.ts";
import { listDirectory } from "../storage/files.ts";
import { WalLogStorage } from "../storage/wal-log-storage.ts";
import { inspectKept } from "./inspect-kept.ts";
import { NodeSalvage, type SalvageInfo } from "./node-salvage.ts";

/** Options of {@link recoverRaftServer}. */
export interface RaftRecoveryOptions extends StorageOptions {
  /** Reports what would be kept, and changes nothing. Default: false. */
  readonly dryRun?: boolean;
  /**
   * Set by `@octopii/core`: the node's trusted authorities, its state machine's name and its check
   * of the directory. The recovery then refuses another owner's directory as a start would. Omit it
   * for a server of `startRaftServer()`.
   */
  readonly owner?: DirectoryOwner;
}

/**
 * The log that a forced recovery keeps from a stopped node. Among several surviving
 * nodes, choose the one with the highest `lastTerm`, then the highest `lastIndex`.
 */
export interface RaftRecoveryInfo {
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

const call = "recoverRaftServer()";
const required = { cluster: aString, id: integer(1), directory: aPath };
const rules = { ...required, logSegmentBytes: integer(1), dryRun: boolean, owner: anObject };

/**
 * Makes a stopped server the only voter of a new cluster, for when no quorum can repair it. Its log
 * may be intact, corrupt or quarantined. The server keeps the entries up to the first gap that its
 * snapshot does not cover. Damaged files stay in the quarantine or in `log/repair-backup-N`.
 *
 * This breaks Raft's guarantees as `recoverGroup()` does. The files of a persistent state machine
 * may contain lost entries. Those in the directory's folder `state` are moved aside. The server
 * refuses to resume from any others that contain lost entries.
 *
 * The errors below leave the data unchanged. After any other failure, call this function again.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH`, or `LOG_MISSING` if the node never had a
 *   log, its quarantined files are unusable, or the damaged log is not Walrus.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if the remaining data is unusable or a snapshot is
 *   corrupt; or the error of the log, for example if the server is running.
 */
export async function recoverRaftServer(
  options: RaftRecoveryOptions,
  provided: StorageDependencies = {},
): Promise<RaftRecoveryInfo> {
  checkArgument(call, "options", options, anObject);
  checkOptions(call, options, rules);
  for (const name of ["cluster", "id", "directory"] as const)
    checkArgument(call, `options.${name}`, options[name], required[name]);
  checkDependencies(call, provided, { openLog: aFunction });
  const { dryRun = false, owner, ...given } = options;
  const config = { ...given, directory: resolvePath(given.directory, provided.fileSystem) };
  const context = { config, dependencies: resolveStorageDependencies(provided) };
  const directory = new DataDirectory(context, owner);
  const damage = await directory.check();
  if (damage !== null) {
    throw logMissingError(
      `${damage} Start and stop the node once, so that it quarantines its files, then run the recovery again.`,
    );
  }
  // Only a start has the state machine, which decides whether the data can be converted.
  if (directory.hasFormat1)
    throw mismatchError(
      `${config.directory} has format 1. Start and stop the node once, so that it converts its files, then run the recovery again.`,
    );
  if (directory.expectedLogId === null) {
    throw logMissingError(
      `${config.directory} contains no log to recover from. Use another surviving node, check that the volume is mounted, or restore a backup.`,
    );
  }
  const { stateBackups, moveStateTo } = await planStateBackups(context, directory);
  const { clusterId } = directory.state;
  // This call only loads `directory.appliedIndex`. A recovery accepts a log that has lost its end,
  // and `Infinity` makes the check for that pass. The log stores the commit index only with the
  // next write, so the applied index may show that later entries were committed.
  await directory.verifyLogEnd(Infinity);
  const describe = ({ lastTerm, lastIndex, commitIndex }: GroupRecoveryInfo): RaftRecoveryInfo => ({
    nodeId: config.id,
    clusterId,
    lastTerm,
    lastIndex,
    commitIndex: Math.max(commitIndex, directory.appliedIndex),
    ...(stateBackups.length > 0 && { stateBackups }),
  });
  const intact = await openIntactLog(context, directory, dryRun);
  if (intact !== null)
    return describe(
      await recoverFromLog(context, directory, intact, { dryRun, moveStateTo, owner }),
    );
  if (provided.openLog !== undefined) {
    throw logMissingError(
      `The log in ${config.directory} is damaged or was quarantined, and salvaging entries needs Walrus, which the dependency openLog replaces. If a quarantined log is intact, replace the folders custom-log and snapshots with those in quarantine/N, and recover again. Otherwise use another surviving node, or restore a backup.`,
    );
  }
  const files = new NodeSalvage(context, directory);
  const { found, salvage } = await files.findBest(owner);
  if (dryRun) return { ...describe(found), salvage };
  await files.restore(salvage.source);
  // The rebuilt log has an ID that the directory has not recorded yet.
  const log = await openLog(context, directory, { allowDataLoss: true });
  const kept = await recoverFromLog(context, directory, log, { dryRun, moveStateTo });
  return { ...describe(kept), salvage };
}

/** Lists the folders with old state, including a new one if `state` has files. Changes nothing. */
async function planStateBackups(
  { config, dependencies }: StorageContext,
  directory: DataDirectory,
): Promise<{ stateBackups: string[]; moveStateTo: string | null }> {
  const names = await listDirectory(dependencies.fileSystem, config.directory);
  const stateBackups = names
    .filter((name) => name.startsWith("state-backup-"))
    .map((name) => `${config.directory}/${name}`);
  for (const folder of await directory.quarantine.listUnrepaired())
    if (await directory.quarantine.hasState(folder)) stateBackups.push(`${folder}/state`);
  if (!(await directory.quarantine.hasState(config.directory)))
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
): Promise<OpenedLog | null> {
  const hasQuarantine = (await directory.quarantine.listUnrepaired()).length > 0;
  try {
    // Without `allowDataLoss`, a log that lost data in a repair, or was copied back from the
    // quarantine, would throw `LOG_MISSING` and end the recovery. The option only lets such a log
    // open. Its ID differs from the recorded one, which the next line detects.
    const log = await openLog(context, directory, { allowDataLoss: true });
    const isRecorded = log.wal.status().logId === directory.expectedLogId;
    if (isRecorded && !hasQuarantine) return log;
    // Only Walrus's files can be compared with those in the quarantine. With a custom log, the
    // operator chooses one by copying it back. `openLog()` accepts a custom log with another ID
    // only if there is an unrepaired quarantine, so such a log is taken as that choice.
    if (log.walrus === null && !isRecorded) return log;
    await log.close();
  } catch (error) {
    const { fileSystem } = context.dependencies;
    // A crash interrupted an earlier repair. Finish it, so that the salvage can read the log.
    if (isWalrusError(error, "OCTOPII_WALRUS_REPAIR_INTERRUPTED") && !dryRun)
      await repairWalrus(directory.logPath, {}, { fileSystem });
    else if (getErrorCode(error) !== "OCTOPII_WALRUS_CORRUPT") throw error;
  }
  return null;
}

/** Inspects the log, makes the node the only member unless `dryRun`, and closes `log`. */
async function recoverFromLog(
  context: StorageContext,
  directory: DataDirectory,
  log: OpenedLog,
  {
    dryRun,
    moveStateTo,
    owner,
  }: { dryRun: boolean; moveStateTo: string | null; owner?: DirectoryOwner | undefined },
): Promise<GroupRecoveryInfo> {
  let found: GroupRecoveryInfo;
  try {
    const stores = {
      storage: new WalLogStorage(log.wal),
      snapshots: createSnapshotStorage(context),
    };
    found = await inspectGroup(stores);
    await inspectKept(owner, stores, found.lastIndex);
    if (!dryRun) {
      if (moveStateTo !== null) {
        const { config, dependencies } = context;
        await dependencies.fileSystem.rename(`${config.directory}/state`, moveStateTo);
        await dependencies.fileSystem.syncDirectory(config.directory);
      }
      // The recovered log contradicts those of the old members, so it must never exist under their
      // cluster ID. The ID therefore changes first. After a crash here the node matches no cluster,
      // and another call completes the recovery.
      await directory.startNewCluster();
      await directory.record(log.wal.status().logId);
      await recoverGroup(stores, context.config.id, found);
    }
  } catch (error) {
    // Report the original error, not a failure to close.
    await log.close().catch(() => undefined);
    throw error;
  }
  await log.close();
  return found;
}
