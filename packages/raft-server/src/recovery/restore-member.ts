import { ChunkReader, closeAll, getErrorCode } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { emptyConfiguration, encodeConfiguration, type SnapshotMetadata } from "@octopii/raft";
import { recoveringIndex } from "@octopii/raft/internal";
import { DataDirectory } from "../directory/data-directory.ts";
import { identityFile, unfinishedRestoreText } from "../directory/identity-file.ts";
import { openLog } from "../directory/open-log.ts";
import { Quarantine } from "../directory/quarantine.ts";
import {
  createSnapshotStorage,
  type DirectoryOwner,
  type StorageContext,
} from "../directory/storage-context.ts";
import { AddressBook } from "../membership/address-book.ts";
import { writeText } from "../storage/files.ts";
import { memberGroup } from "../storage/member-group.ts";
import { WalLogStorage } from "../storage/wal-log-storage.ts";

/** A snapshot of another cluster, from which the log of a new one continues. */
interface RestoredSnapshot extends Pick<SnapshotMetadata, "index" | "term"> {
  /** The initial members of the new cluster, ascending. */
  readonly voters: readonly number[];
  /** Identifies the backup. Only members with the same checksum form a cluster. */
  readonly checksum: string;
  readonly chunks: AsyncIterable<Uint8Array>;
  /** The version at which the new cluster starts. Default: 1. */
  readonly clusterVersion?: number;
}

/**
 * A restore that fails would leave an empty directory, and nodes that are started anyway would
 * create an empty cluster. This function therefore writes a `node.json` that no node starts with.
 * One such member is enough, because a bootstrap needs all initial members. An existing `node.json`
 * is kept, so a restore into the wrong directory does not block its node.
 */
export async function markUnfinishedRestore(
  fileSystem: FileSystem,
  directory: string,
): Promise<void> {
  // A node with data but no `node.json` creates no cluster. The marker would block its repair, and
  // tell the operator to delete that data.
  if (await new Quarantine(fileSystem, directory).hasFiles()) return;
  await fileSystem.makeDirectory(directory);
  const path = `${directory}/${identityFile}`;
  const file = await fileSystem.open(path, { mode: "create" }).catch((error: unknown) => {
    if (getErrorCode(error) === "EEXIST") return null;
    throw error;
  });
  if (file === null) return;
  await writeText(file, unfinishedRestoreText);
  await fileSystem.syncDirectory(directory);
}

/**
 * Fills an empty data directory for one initial member of a new cluster. It writes `node.json`
 * last. After a crash, a node therefore still finds the file of `markUnfinishedRestore`, and
 * refuses to start instead of creating a cluster from the partial copy.
 * @param onLocked - Awaited before the first data is written, once the log's lock excludes a node
 *   and a second restore.
 */
export async function restoreMember(
  context: StorageContext,
  owner: DirectoryOwner,
  { index, term, voters, checksum, chunks, clusterVersion = 1 }: RestoredSnapshot,
  onLocked: () => Promise<void>,
): Promise<void> {
  const metadata = { index, term, configuration: { ...emptyConfiguration, voters } };
  const directory = new DataDirectory(context, owner);
  const log = await openLog(context, directory);
  const fill = async (): Promise<void> => {
    await onLocked();
    await writeSnapshot(context, chunks, metadata, clusterVersion);
    // The node votes only after the members have agreed on a cluster ID.
    const hardState = {
      currentTerm: term,
      votedFor: 0,
      commitIndex: index,
      nonVotingUntilIndex: recoveringIndex,
    };
    await new WalLogStorage(log.wal).install(memberGroup, hardState, metadata);
    // Two releases may restore one backup at different versions, and would then apply the same
    // entries differently. The version is part of the backup's ID, so they form no cluster.
    const state =
      clusterVersion === 1
        ? { backup: checksum }
        : { backup: `${checksum} ${clusterVersion}`, clusterVersion };
    await directory.update({ log: log.wal.status().logId, ...state, bootstrapIds: voters });
  };
  await closeAll([fill, () => log.close()]);
}

/** Copies the snapshot without the old members' addresses and removals. */
async function writeSnapshot(
  context: StorageContext,
  chunks: AsyncIterable<Uint8Array>,
  metadata: SnapshotMetadata,
  clusterVersion: number,
): Promise<void> {
  const reader = new ChunkReader(chunks);
  // A snapshot starts with its address book. Read the old one only to skip it.
  await new AddressBook([]).restore(reader);
  const addressBook = new AddressBook([]);
  const data = encodeConfiguration(metadata.configuration);
  addressBook.applyChanges([{ ...metadata, kind: "bootstrap", data }]);
  addressBook.version.raise(clusterVersion, metadata.index);
  const writer = await createSnapshotStorage(context).create(memberGroup, metadata);
  try {
    await writer.write(addressBook.encode());
    for await (const chunk of reader.remaining()) await writer.write(chunk);
    await writer.commit();
  } finally {
    await writer.abort();
  }
}
