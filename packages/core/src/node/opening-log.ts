import { isWalrusError, openWalrus, type Walrus, type WalrusOptions } from "@octopii/walrus";
import { authorityFingerprints } from "../adapters/credentials/authorities.js";
import { FileSnapshotStorage } from "../adapters/snapshots/file-snapshot-storage.js";
import { DataDirectory } from "../directory/data-directory.js";
import { fingerprintOf } from "../peers/acquaintances.js";
import { logLimits } from "./log-limits.js";
import type { NodeConfig } from "./options.js";
import type { NodePorts } from "./parts.js";

/** What it takes to open what a node has on its disk. */
export interface DiskFrame {
  readonly config: NodeConfig;
  readonly ports: Pick<NodePorts, "fileSystem" | "clock" | "scheduler" | "random" | "logger">;
}

/** The directory that a node's options name. Nothing is opened yet. */
export function dataDirectory({ config, ports }: DiskFrame): DataDirectory {
  const { cluster, id, directory, credentials, join, members } = config;
  const { clock, random, fileSystem } = ports;
  const authorities = credentials === null ? null : authorityFingerprints(credentials.authorities);
  // Where randomness comes from a seed, it begins anew with each start.
  const disk = (random.fork("disk").uint32() ^ Math.floor(clock.wallTime())) >>> 0 || 1;
  const origin = {
    disk,
    founders: join ? 0 : fingerprintOf(members.map((member) => member.id)),
    isFounder: !join,
  };
  return new DataDirectory(fileSystem, directory, { cluster, nodeId: id, authorities, origin });
}

/** The snapshots beside the log. Nothing is opened yet. */
export function snapshotFiles({
  config,
  ports: { fileSystem, logger },
}: DiskFrame): FileSnapshotStorage {
  return new FileSnapshotStorage(fileSystem, `${config.directory}/snapshots`, logger);
}

/**
 * Opens the log in a directory that was checked.
 * @param takesWhatIsLeft - for the only one that can go on: a repair may have lost some of what the log held.
 * @throws {CoreError} `LOG_MISSING`; or the log's own error if it is damaged, or in use.
 */
export async function openLog(
  { config, ports }: DiskFrame,
  directory: DataDirectory,
  takesWhatIsLeft = false,
): Promise<Walrus> {
  const { fileSystem, clock, scheduler, logger } = ports;
  // A new log's id must be no other's, even where randomness comes from one seed at every start of every node.
  const random = ports.random.fork(`log ${config.id} ${Math.floor(clock.wallTime())}`);
  const { logPath, expectedLogId } = directory;
  const limits = logLimits(config.maxEntryBytes, config.raft);
  // A node reads all of its log before it votes; if some of it is damaged, that must be known before anything is changed.
  const options = {
    directory: logPath,
    segmentBytes: config.logSegmentBytes,
    verifyOnOpen: "all",
    ...limits,
  } as const;
  const open = (one: WalrusOptions): Promise<Walrus> =>
    openWalrus(one, { fileSystem, clock, scheduler, random, logger });
  try {
    return await open(expectedLogId === null ? options : { ...options, expectedLogId });
  } catch (error) {
    if (!isWalrusError(error, "OCTOPII_WALRUS_WRONG_LOG")) throw error;
    const hasLost = error.details?.hasLost === true;
    if (hasLost && takesWhatIsLeft) return open(options);
    throw directory.logMissing(error, hasLost);
  }
}
