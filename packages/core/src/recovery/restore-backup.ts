import {
  aPath,
  ChunkReader,
  checkArgument,
  checkDependencies,
  getErrorMessage,
  ifMissing,
} from "@octopii/common";
import type { File, FileSystem } from "@octopii/interfaces";
import { emptyConfiguration, encodeConfiguration, type SnapshotMetadata } from "@octopii/raft";
import { recoveringIndex } from "@octopii/raft/internal";
import { WalLogStorage } from "@octopii/raft-server";
import { AddressBook } from "@octopii/raft-server/internal";
import {
  createDataDirectory,
  createSnapshotStorage,
  openLog,
  type StorageContext,
} from "../disk/open-storage.js";
import { resolveNodeOptions } from "../options/resolve-options.js";
import { skipOwnState } from "../replication/replicated-state-machine.js";
import type { BackupInfo } from "../types/backup.js";
import { CoreError, configurationError } from "../types/errors.js";
import type { NodeOptions } from "../types/node-options.js";
import { invalidBackupError, readBackup, type VerifiedBackup } from "./backup-format.js";
import { resolveStorageDependencies, type StorageDependencies } from "./recover-cluster.js";

/**
 * The new log starts beyond the indexes that the old cluster used after the backup, so that an
 * index that a client of the old cluster has seen does not name another entry.
 */
const skippedIndexes = 2 ** 32;

/**
 * Reads a whole backup and verifies its checksums.
 * @throws {CoreError} `BACKUP_INVALID` if it is unreadable, truncated or corrupt.
 */
export async function verifyBackup(
  path: string,
  provided: StorageDependencies = {},
): Promise<BackupInfo> {
  checkArgument("verifyBackup()", "path", path, aPath);
  checkDependencies("verifyBackup()", provided);
  return withBackup(path, resolveStorageDependencies(provided).fileSystem, () => undefined);
}

/**
 * Verifies a backup, and then yields the bytes that the state machine's `snapshot()` produced.
 * @throws {CoreError} as {@link verifyBackup}.
 */
export async function* readBackupState(
  path: string,
  provided: StorageDependencies = {},
): AsyncGenerator<Uint8Array, void, void> {
  checkArgument("readBackupState()", "path", path, aPath);
  checkDependencies("readBackupState()", provided);
  const file = await openBackup(path, resolveStorageDependencies(provided).fileSystem);
  try {
    const reader = new ChunkReader((await readBackup(file, path)).read());
    await skipOwnState(reader);
    yield* reader.remaining();
  } finally {
    await file.close();
  }
}

/**
 * Fills an empty data directory from a backup, for one initial member of a new cluster. Call it for
 * each of them with the same backup, then start them as usual. The cluster name, IDs and addresses
 * may differ from the old ones.
 *
 * The members bootstrap with a new cluster ID once all of them run. They reject nodes of the old
 * cluster, of another backup, and of an earlier restore of this backup.
 *
 * `BACKUP_INVALID` and a directory that is not empty are reported before anything is written. After
 * any other failure or a crash, empty the directory and call this function again.
 *
 * The cluster ID is random. One derived from the backup would repeat in a second restore, and the
 * two logs could then be mixed.
 * @param options - The options that the node will start with.
 * @throws {CoreError} `BACKUP_INVALID`, `CONFIGURATION_INVALID` or `DIRECTORY_UNUSABLE`.
 */
export async function restoreBackup(
  path: string,
  options: NodeOptions,
  provided: StorageDependencies = {},
): Promise<BackupInfo> {
  checkArgument("restoreBackup()", "path", path, aPath);
  checkDependencies("restoreBackup()", provided);
  const config = resolveNodeOptions(options, true);
  if (config.join)
    throw configurationError([
      `node ${config.id} joins an existing cluster, so start it with an empty directory and restore only the initial members`,
    ]);
  const dependencies = resolveStorageDependencies(provided);
  const context = { config, dependencies };
  const onError = (cause: unknown): never => {
    const message = `Cannot restore into ${config.directory}: ${getErrorMessage(cause)}. Use an empty directory that this process can write.`;
    throw new CoreError("OCTOPII_CORE_DIRECTORY_UNUSABLE", message, { cause });
  };
  await expectEmpty(context).catch(onError);
  return withBackup(path, dependencies.fileSystem, (backup) =>
    // A node or a second restore may have used the directory while the backup was being verified.
    fillDirectory(context, backup, () => expectEmpty(context, "log")).catch(onError),
  );
}

/** Like {@link restoreBackup}, for a caller that has locked the directory and removed its data. */
export async function restoreInto(context: StorageContext, path: string): Promise<void> {
  await withBackup(path, context.dependencies.fileSystem, (one) => fillDirectory(context, one));
}

/** Throws if the data directory has an entry other than `own`, which the restore has created. */
async function expectEmpty({ config, dependencies }: StorageContext, own?: string): Promise<void> {
  const names = await dependencies.fileSystem.readDirectory(config.directory).catch(ifMissing([]));
  // The root of a new ext4 volume has this entry.
  const found = names.find((name) => name !== "lost+found" && name !== own);
  if (found !== undefined) throw new Error(`it is not empty (it contains ${found})`);
}

const openBackup = (path: string, fileSystem: FileSystem): Promise<File> =>
  fileSystem.open(path, { mode: "read", mayHang: true }).catch((error) => {
    throw invalidBackupError(path, error);
  });

async function withBackup(
  path: string,
  fileSystem: FileSystem,
  use: (backup: VerifiedBackup) => Promise<void> | undefined,
): Promise<BackupInfo> {
  const file = await openBackup(path, fileSystem);
  try {
    const backup = await readBackup(file, path);
    await use(backup);
    return backup.info;
  } finally {
    await file.close();
  }
}

/** Writes `node.json` last. Without it, a node quarantines the files and does not bootstrap. */
async function fillDirectory(
  context: StorageContext,
  backup: VerifiedBackup,
  onLocked?: () => Promise<void>,
): Promise<void> {
  const { info, term, checksum } = backup;
  const index = info.index + skippedIndexes;
  const voters = context.config.members.map(({ id }) => id);
  const metadata = { index, term, configuration: { ...emptyConfiguration, voters } };
  const directory = createDataDirectory(context, info.stateMachine ?? "");
  // The log's lock excludes a node or a second restore.
  const wal = await openLog(context, directory, {});
  try {
    await onLocked?.();
    await writeSnapshot(context, backup, metadata);
    // The node votes only after the members have agreed on a cluster ID.
    const hardState = {
      currentTerm: term,
      votedFor: 0,
      commitIndex: index,
      nonVotingUntilIndex: recoveringIndex,
    };
    await new WalLogStorage(wal).install(0, hardState, metadata);
    await directory.recordRestore(wal.status().logId, checksum, voters.length);
  } catch (error) {
    // Report the original error, not a failure to close.
    await wal.close().catch(() => undefined);
    throw error;
  }
  await wal.close();
}

/** Copies the snapshot without the old members' addresses and removals. */
async function writeSnapshot(
  context: StorageContext,
  backup: VerifiedBackup,
  metadata: SnapshotMetadata,
): Promise<void> {
  const reader = new ChunkReader(backup.read());
  await new AddressBook([]).restore(reader);
  const addressBook = new AddressBook([]);
  const data = encodeConfiguration(metadata.configuration);
  addressBook.applyChanges([{ ...metadata, kind: "bootstrap", data }]);
  const writer = await createSnapshotStorage(context).create(0, metadata);
  try {
    await writer.write(addressBook.encode());
    for await (const chunk of reader.remaining()) await writer.write(chunk);
    await writer.commit();
  } finally {
    await writer.abort();
  }
}
