import {
  anObject,
  aPath,
  aString,
  boolean,
  checkArgument,
  checkOptions,
  integer,
} from "@octopii/common";
import type { NodeId } from "@octopii/interfaces";
import { recoverGroup } from "@octopii/raft";
import { openWalrus, type WalrusDependencies } from "@octopii/walrus";
import { type LogContents, repairWalrus } from "@octopii/walrus/tools";
import { FileSnapshotStorage } from "../storage/file-snapshot-storage.js";
import { type RaftRecoveryInfo, salvageGroup } from "../storage/salvage-group.js";
import { WalLogStorage } from "../storage/wal-log-storage.js";
import { createMemberRecord, saveMemberRecord } from "./member-record.js";

/** Options of {@link recoverRaftServer}. */
export interface RaftRecoveryOptions {
  /** The cluster's name, as passed to `startRaftServer()`. */
  readonly cluster: string;
  readonly id: NodeId;
  /** The directory of the server's WAL. */
  readonly directory: string;
  /** Reports what would be kept, and changes nothing. Default false. */
  readonly dryRun?: boolean;
}

const call = "recoverRaftServer()";
const required = { cluster: aString, id: integer(1), directory: aPath };

/**
 * Makes a stopped server the only voter of a new cluster, for when no quorum can repair it. Its log
 * may be intact, corrupt or already repaired. The server keeps the entries up to the first gap that
 * its snapshot does not cover. The old log, with any other topics, moves to `repair-backup-N`.
 *
 * This breaks Raft's guarantees as `recoverGroup()` does. Empty the storage of a persistent state
 * machine, which may contain lost entries. After a crash, call this function again.
 * @param dependencies - Those of the WAL. Default: the system's.
 * @throws {RaftError} `STORAGE_INCONSISTENT` if nothing is recoverable, which changes nothing; or
 *   the error of the WAL, for example if the server is running.
 */
export async function recoverRaftServer(
  options: RaftRecoveryOptions,
  dependencies: WalrusDependencies = {},
): Promise<RaftRecoveryInfo> {
  checkArgument(call, "options", options, anObject);
  checkOptions(call, options, { ...required, dryRun: boolean });
  for (const name of ["cluster", "id", "directory"] as const)
    checkArgument(call, `options.${name}`, options[name], required[name]);
  checkArgument(call, "dependencies", dependencies, anObject);
  const { cluster, id, directory, dryRun = false } = options;
  const snapshots = new FileSnapshotStorage(`${directory}/snapshots`, dependencies.fileSystem);
  let found!: RaftRecoveryInfo;
  const select = async (log: LogContents) => {
    const group = await salvageGroup(log, snapshots);
    found = await group.inspect();
    return group;
  };
  const { otherLosses } = await repairWalrus(directory, { dryRun, select }, dependencies);
  if (!dryRun) {
    const wal = await openWalrus({ directory }, dependencies);
    try {
      await recoverGroup({ storage: new WalLogStorage(wal), snapshots }, id, found);
      // The server does not start without this record, so it is written last. Its new cluster ID
      // keeps the old members out.
      const record = createMemberRecord(wal, { owner: `node ${id} of ${cluster}`, voters: [id] });
      await saveMemberRecord(wal, { ...record, clusterId: record.storageId, hasHistory: true });
    } finally {
      await wal.close();
    }
  }
  return { ...found, otherLosses: [...otherLosses, ...found.otherLosses] };
}
