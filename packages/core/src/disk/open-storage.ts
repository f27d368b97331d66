import { getErrorCode } from "@octopii/common";
import { isRaftError, type RaftNode } from "@octopii/raft";
import { FileSnapshotStorage } from "@octopii/raft-server";
import { isWalrusError, openWalrus, type Walrus, type WalrusOptions } from "@octopii/walrus";
import { getAuthorityFingerprints } from "../network/certificates/credentials.js";
import type { ResolvedDependencies } from "../options/dependencies.js";
import { DataDirectory, singleNodeCluster } from "../storage/directory/data-directory.js";
import { getLogLimits } from "../storage/log/log-limits.js";
import type { NodeConfig } from "../types/node-options.js";

/** The options and dependencies for opening a node's storage. */
export interface StorageContext {
  readonly config: NodeConfig;
  readonly dependencies: Pick<
    ResolvedDependencies,
    "fileSystem" | "clock" | "scheduler" | "random" | "logger"
  >;
  /** The ID that a new data directory gets. Default: a random one. */
  readonly storageId?: number;
}

/**
 * Creates the node's {@link DataDirectory}. Performs no I/O.
 * @param stateMachine - The state machine's name: empty if it has none, and null to accept any.
 */
export function createDataDirectory(
  { config, dependencies, storageId }: StorageContext,
  stateMachine: string | null = null,
): DataDirectory {
  const { cluster, id, directory, credentials } = config;
  const { clock, random, fileSystem } = dependencies;
  // The authority of a store's single node changes at every start, so it identifies nothing.
  const isSingleNode = cluster === singleNodeCluster && config.members.length === 1;
  const authorities =
    credentials === null || isSingleNode ? null : getAuthorityFingerprints(credentials.authorities);
  // Mix in the time, because a seeded `random` repeats its sequence after every restart.
  const randomId = (random.fork("disk").uint32() ^ Math.floor(clock.wallTime())) >>> 0 || 1;
  return new DataDirectory(fileSystem, directory, {
    cluster,
    nodeId: id,
    authorities,
    stateMachine,
    newStorageId: storageId ?? randomId,
  });
}

/** The codes of errors that prove that stored data is corrupt or missing. */
const damageCodes: ReadonlySet<unknown> = new Set([
  "OCTOPII_WALRUS_CORRUPT",
  "OCTOPII_CORE_LOG_MISSING",
  "OCTOPII_RAFT_SNAPSHOT_CORRUPT",
  "OCTOPII_RAFT_SNAPSHOT_MISSING",
]);

/** Whether an error from opening the storage proves damage. A failed I/O operation does not. */
export function isDamage(error: unknown): boolean {
  if (isRaftError(error, "OCTOPII_RAFT_STORAGE_INCONSISTENT"))
    return error.details.missingMethod === undefined;
  return damageCodes.has(getErrorCode(error));
}

/** Creates the node's snapshot storage. Performs no I/O. */
export function createSnapshotStorage({
  config,
  dependencies: { fileSystem, logger },
}: StorageContext): FileSnapshotStorage {
  return new FileSnapshotStorage(`${config.directory}/snapshots`, fileSystem, logger);
}

/**
 * Opens the WAL in a directory that has passed {@link DataDirectory.check}.
 * @param allowDataLoss - Accept a log that lost entries in a repair. Only for cluster recovery.
 * @param mayResume - The state machine is persistent. Only the entries that it needs are verified,
 *   when the log is loaded.
 * @throws {CoreError} `LOG_MISSING`; or the WAL's error if the log is corrupt or locked.
 */
export async function openLog(
  { config, dependencies }: StorageContext,
  directory: DataDirectory,
  {
    allowDataLoss = false,
    mayResume = false,
    onSync,
  }: { allowDataLoss?: boolean; mayResume?: boolean; onSync?: (durationMs: number) => void },
): Promise<Walrus> {
  const { fileSystem, clock, scheduler, logger } = dependencies;
  // A new log needs a unique ID, even if every start of every node uses the same random seed.
  const random = dependencies.random.fork(`log ${config.id} ${Math.floor(clock.wallTime())}`);
  const { logPath, expectedLogId } = directory;
  const limits = getLogLimits(config.maxEntryBytes, config.raft);
  const options = {
    directory: logPath,
    segmentBytes: config.logSegmentBytes,
    // "all" detects corruption before anything is modified.
    verifyOnOpen: mayResume ? "tail" : "all",
    ...limits,
  } as const;
  const open = (one: WalrusOptions): Promise<Walrus> =>
    openWalrus(one, { fileSystem, clock, scheduler, random, logger, onSync });
  try {
    return await open(expectedLogId === null ? options : { ...options, expectedLogId });
  } catch (error) {
    if (!isWalrusError(error, "OCTOPII_WALRUS_WRONG_LOG")) throw error;
    const lostData = error.details?.lostData === true;
    // An operator may have copied a quarantined log back.
    const isRestored =
      error.details?.found !== null && (await directory.quarantine.listUnrepaired()).length > 0;
    if (allowDataLoss && (lostData || isRestored)) return open(options);
    throw directory.logMissingError(error, lostData);
  }
}

const appliedIndexIntervalMs = 1_000;

/** Periodically records the applied index in the data directory, until Raft stops. */
export function trackAppliedIndex(
  { polls, logger }: Pick<ResolvedDependencies, "polls" | "logger">,
  directory: DataDirectory,
  raft: RaftNode<unknown>,
): void {
  // Replaying the log after a restart must not lower the recorded index.
  let recorded = directory.appliedIndex;
  const run = async (): Promise<void> => {
    if (raft.stoppedBy !== null) return;
    const { appliedIndex, durableIndex } = raft.status();
    const index = Math.min(appliedIndex, durableIndex);
    if (index > recorded) {
      recorded = index;
      await directory
        .recordAppliedIndex(index)
        .catch((error: unknown) => logger.debug({ error }, "Failed to record the applied index"));
    }
    if (raft.stoppedBy === null) polls.setTimer(appliedIndexIntervalMs, () => void run());
  };
  polls.setTimer(appliedIndexIntervalMs, () => void run());
}
