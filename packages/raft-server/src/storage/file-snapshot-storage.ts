import { getErrorCode, noopLogger } from "@octopii/common";
import type { File, FileSystem, Logger, NodeId } from "@octopii/interfaces";
import type {
  GroupId,
  Index,
  SnapshotMetadata,
  SnapshotStorage,
  SnapshotWriter,
} from "@octopii/raft";
import { nodeFileSystem, resolvePath } from "@octopii/system";
import { claimSnapshots } from "./claim-snapshots.ts";
import { withFile } from "./files.ts";
import { SnapshotDirectory, type SnapshotEntry } from "./snapshot-directory.ts";
import { encodeHeader, SnapshotError } from "./snapshot-format.ts";
import { checkSnapshot, readSnapshotChunks } from "./snapshot-reader.ts";
import { FileSnapshotWriter } from "./snapshot-writer.ts";

/**
 * Stores each snapshot in its own file (see snapshot-format.ts), in one directory for all groups.
 * Each group belongs to the first node ID that opens it. Two groups with the same number and node
 * ID cannot be told apart, so give each its own directory.
 * Each reader and writer buffers one chunk.
 *
 * A snapshot is written under a temporary name, fsynced and renamed, and then the directory is
 * fsynced. A crash therefore cannot leave a partial file under a final name. If a snapshot is
 * corrupt anyway, {@link list} throws instead of omitting it: the log may depend on that snapshot,
 * which is the only copy of the compacted entries.
 */
export class FileSnapshotStorage implements SnapshotStorage {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #directory: SnapshotDirectory;

  /** @param directory - Created by {@link prepare}, or when a node opens it. */
  constructor(
    directory: string,
    fileSystem: FileSystem = nodeFileSystem,
    logger: Logger = noopLogger,
  ) {
    this.#fileSystem = fileSystem;
    this.#path = resolvePath(directory, fileSystem);
    this.#directory = new SnapshotDirectory(fileSystem, this.#path, logger);
  }

  /**
   * Creates the directory durably. Do not start a node if this fails, because snapshots hold the
   * only copy of compacted entries. A failed fsync here is fatal until the machine reboots.
   * @throws the file system's error.
   */
  prepare(): Promise<void> {
    return this.#directory.prepare();
  }

  /** @throws {TypeError} `OCTOPII_INVALID_ARGUMENT` if the group belongs to another node. */
  async claim(
    group: GroupId,
    id: NodeId,
    initialVoters?: readonly NodeId[],
  ): Promise<readonly NodeId[] | null> {
    await this.prepare();
    return claimSnapshots(this.#fileSystem, this.#path, { group, id, initialVoters });
  }

  /**
   * @throws {SnapshotError} `SNAPSHOT_CORRUPT` or `SNAPSHOT_VERSION_UNKNOWN`. No complete snapshot
   *   is modified in that case.
   */
  async list(group: GroupId): Promise<readonly SnapshotMetadata[]> {
    const entries = await this.#directory.listEntries(group);
    // A crash between a commit and the removal of the file it replaces leaves two snapshots with
    // one index. The newest sorts last.
    const newest = entries.filter((entry, at) => entries[at + 1]?.index !== entry.index);
    const snapshots: SnapshotMetadata[] = [];
    for (const entry of newest) {
      if (this.#directory.hold(entry)) snapshots.push(await this.#check(entry));
    }
    for (const entry of entries) if (!newest.includes(entry)) await this.#directory.drop(entry);
    await this.#directory.sweep(group);
    return snapshots;
  }

  /** @throws {RangeError} if the configuration is invalid; or the file system's error. */
  async create(group: GroupId, metadata: SnapshotMetadata): Promise<SnapshotWriter> {
    const header = encodeHeader(group, metadata);
    return FileSnapshotWriter.start(await this.#directory.create(group, metadata), header);
  }

  /**
   * Reads a snapshot in chunks of up to 256 KiB, which the caller owns. The file is held from the
   * first `next`, so an iterator that is never started holds nothing.
   * @throws {SnapshotError} during iteration: `SNAPSHOT_MISSING`, `SNAPSHOT_CORRUPT` or
   *   `SNAPSHOT_VERSION_UNKNOWN`.
   */
  async *read(group: GroupId, index: Index): AsyncGenerator<Uint8Array, void, void> {
    const entry = await this.#directory.find(group, index);
    try {
      const file = await this.#open(entry);
      try {
        yield* readSnapshotChunks(file, entry.path, entry);
      } finally {
        await file.close();
      }
    } catch (error) {
      if (getErrorCode(error) === "OCTOPII_RAFT_SNAPSHOT_CORRUPT")
        this.#directory.corruptPath = entry.path;
      throw error;
    } finally {
      await this.#directory.release(entry);
    }
  }

  /** @throws {SnapshotError} `SNAPSHOT_MISSING`; or the file system's error. */
  async getFileBytes(group: GroupId, index: Index): Promise<number> {
    const entry = await this.#directory.find(group, index);
    try {
      return (await this.#fileSystem.stat(entry.path)).size;
    } finally {
      await this.#directory.release(entry);
    }
  }

  /**
   * Removes the snapshots below `index`. A file is deleted once its last reader has finished. A
   * failed deletion is logged and retried later.
   */
  async removeBelow(group: GroupId, index: Index): Promise<void> {
    await this.#directory.sweep(group);
    for (const entry of await this.#directory.listEntries(group))
      if (entry.index < index) await this.#directory.drop(entry);
  }

  async #check(entry: SnapshotEntry): Promise<SnapshotMetadata> {
    try {
      return await withFile(await this.#open(entry), (file) =>
        checkSnapshot(file, entry.path, entry),
      );
    } finally {
      await this.#directory.release(entry);
    }
  }

  /** @throws {SnapshotError} `SNAPSHOT_MISSING` if another process has deleted the file. */
  #open({ path, group, index }: SnapshotEntry): Promise<File> {
    return this.#fileSystem.open(path, { mode: "read" }).catch((error: unknown) => {
      if (getErrorCode(error) !== "ENOENT") throw error;
      const message = `Snapshot ${path} is missing. Restore the file from a backup, or replace this node.`;
      throw new SnapshotError("OCTOPII_RAFT_SNAPSHOT_MISSING", message, {
        cause: error,
        details: { path, group, index },
      });
    });
  }
}
