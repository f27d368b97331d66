import { type GroupStorage, recoverGroup, type SurvivingGroup, surveyGroup } from "@octopii/raft";
import { nodeFileSystem, systemClock, systemRandom, systemScheduler } from "@octopii/system";
import type { Walrus } from "@octopii/walrus";
import { WalrusLogStorage } from "../adapters/log/walrus-log-storage.js";
import type { DataDirectory } from "../directory/data-directory.js";
import { CoreError } from "../errors.js";
import { silence } from "../silence.js";
import { dataDirectory, openLog, snapshotFiles } from "./opening-log.js";
import { type NodeOptions, resolveNodeOptions } from "./options.js";
import type { NodeParts } from "./parts.js";

/**
 * What a cluster would go on with, by the log and the snapshots of a node that is not running. The survivor to choose ends in the highest term, and
 * among equals at the highest index.
 */
export interface SurvivingLog {
  readonly lastTerm: number;
  /** The last entry that would count; nothing before it is missing. */
  readonly lastIndex: number;
  /** Up to where the node knew entries to be committed: those beyond `lastIndex` are lost, and those behind this may have been committed, too. */
  readonly commitIndex: number;
}

/** What the two functions below need of a node's parts. */
export type DiskParts = Pick<NodeParts, "fileSystem" | "clock" | "scheduler" | "random" | "logger">;

/**
 * Reads what a cluster would go on with after {@link recoverCluster}, for the choice among several survivors.
 * @throws {CoreError} as {@link recoverCluster}.
 */
export function surveyNode(options: NodeOptions, parts: DiskParts = {}): Promise<SurvivingLog> {
  return withSurvivor(options, parts, () => undefined);
}

/**
 * Has a cluster go on whose quorum is lost for ever: makes this node, which must not be running, its only member, with all that its log and its snapshots
 * still give. Start it then as always, and have others join with empty directories and new ids.
 *
 * This gives up what Raft promises. What only the lost disks held is gone, acknowledged or not, and commands that were never acknowledged may come into
 * effect. Members of the old cluster that turn up again are refused, but a quorum of them would be a cluster of its own: see that they never run.
 * Programs that had sessions open must be started again: the cluster may give another the name of a session that it has forgotten.
 * @returns what the node goes on with.
 * @throws {CoreError} `CONFIGURATION_INVALID`, `DIRECTORY_FOREIGN`; `LOG_MISSING` if the node never held anything. Raft's `STORAGE_INCONSISTENT` if
 *   nobody can go on with what is left, or a snapshot is damaged; or the log's own error if it is damaged, or in use by a node that runs. Nothing is
 *   changed then. Repeat the call after any other failure.
 */
export function recoverCluster(options: NodeOptions, parts: DiskParts = {}): Promise<SurvivingLog> {
  return withSurvivor(options, parts, async ({ directory, wal, disk, found }) => {
    // First of all the node parts with the others: should it stop here, it belongs to nobody, and is recovered by another call.
    await directory.secede();
    await directory.record(wal.status().logId);
    await recoverGroup(disk, options.id, found);
  });
}

interface Survivor {
  readonly directory: DataDirectory;
  readonly wal: Walrus;
  readonly disk: GroupStorage;
  readonly found: SurvivingGroup;
}

async function withSurvivor(
  options: NodeOptions,
  parts: DiskParts,
  use: (survivor: Survivor) => Promise<void> | undefined,
): Promise<SurvivingLog> {
  const config = resolveNodeOptions(options, true);
  const ports = {
    fileSystem: parts.fileSystem ?? nodeFileSystem,
    clock: parts.clock ?? systemClock,
    scheduler: parts.scheduler ?? systemScheduler,
    random: parts.random ?? systemRandom,
    logger: parts.logger ?? silence,
  };
  const directory = dataDirectory({ config, ports });
  await directory.check();
  if (directory.expectedLogId === null) {
    const message = `${config.directory} holds nothing that a cluster could go on with; take another survivor, or begin anew with empty directories.`;
    throw new CoreError("OCTOPII_CORE_LOG_MISSING", message);
  }
  const wal = await openLog({ config, ports }, directory, true);
  let survey: SurvivingLog;
  try {
    const disk = {
      storage: new WalrusLogStorage(wal),
      snapshots: snapshotFiles({ config, ports }),
    };
    const found = await surveyGroup(disk);
    await use({ directory, wal, disk, found });
    const { lastTerm, lastIndex, commitIndex } = found;
    survey = { lastTerm, lastIndex, commitIndex };
  } catch (error) {
    // What went wrong first is what the operator has to know.
    await wal.close().catch(() => undefined);
    throw error;
  }
  await wal.close();
  return survey;
}
