import { getErrorCode, getParentDirectory, ifMissing } from "@octopii/common";
import type { File, FileSystem, Logger } from "@octopii/interfaces";
import type { GroupId, Index, SnapshotMetadata } from "@octopii/raft";
import { listDirectory } from "./files.ts";
import {
  formatSnapshotName,
  parseSnapshotName,
  SnapshotError,
  type SnapshotName,
} from "./snapshot-format.ts";

/** Error codes from fsyncing a directory without permission or file system support. */
const ignorableSyncErrors: ReadonlySet<unknown> = new Set([
  "EACCES",
  "EPERM",
  "EINVAL",
  "EROFS",
  "ENOTSUP",
]);

/** A complete snapshot in the directory. */
export interface SnapshotEntry extends SnapshotName {
  readonly path: string;
  /** The file is not deleted while this is above 0, even if the entry was dropped. */
  readers: number;
  /** The snapshot is no longer listed, and its file is due for deletion. */
  isDropped: boolean;
}

/** A file that is being written. */
export interface TemporaryFile {
  readonly file: File;
  /**
   * Durably renames the fsynced and closed file to its final name, and drops older snapshots at the
   * same index.
   */
  publish(): Promise<void>;
  /** Closes and removes a file that was never published. Never rejects. */
  discard(): Promise<void>;
}

/**
 * Tracks the snapshot files of all groups and their readers. It is the directory's only writer, so
 * it lists the directory once.
 *
 * A finished file never changes and its name is never reused: a replacement gets a higher sequence
 * number. Readers are therefore safe from concurrent changes, even on Windows, where an open file
 * cannot be replaced or reliably deleted.
 */
export class SnapshotDirectory {
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #logger: Logger;
  #loading: Promise<void> | null = null;
  #preparing: Promise<void> | null = null;
  /**
   * An fsync failed while creating the directory, which may therefore vanish in a crash with all
   * its snapshots. A second fsync could succeed without making it durable, so `prepare()` keeps
   * rejecting instead of retrying.
   */
  #syncFailed = false;
  /**
   * Serializes publishing. A failed directory fsync can also lose another snapshot's concurrent
   * rename. That snapshot's own fsync would then succeed, and the log would be compacted for a file
   * that is not durable.
   */
  #publishing: Promise<unknown> = Promise.resolve();
  #entries: SnapshotEntry[] = [];
  /**
   * Files to delete, or to retry deleting: temporary files of an earlier process, and dropped
   * snapshots.
   */
  readonly #obsolete = new Map<string, GroupId>();
  #sequence = 0;
  /** The snapshot in which a reader last found corruption. It is renamed instead of deleted. */
  corruptPath: string | null = null;

  constructor(fileSystem: FileSystem, path: string, logger: Logger) {
    this.#fileSystem = fileSystem;
    this.#path = path;
    this.#logger = logger;
  }

  /** Returns a group's complete snapshots, sorted by index and then by sequence. */
  async listEntries(group: GroupId): Promise<readonly SnapshotEntry[]> {
    await this.#load();
    return this.#list(group);
  }

  #list(group: GroupId): SnapshotEntry[] {
    return this.#entries
      .filter((entry) => entry.group === group)
      .sort((a, b) => a.index - b.index || a.sequence - b.sequence);
  }

  /**
   * Holds and returns the newest snapshot at `index`. The caller must {@link release} it.
   * @throws {SnapshotError} `SNAPSHOT_MISSING`
   */
  async find(group: GroupId, index: Index): Promise<SnapshotEntry> {
    await this.#load();
    const newest = this.#list(group).findLast((entry) => entry.index === index);
    if (newest !== undefined && this.hold(newest)) return newest;
    const message = `Group ${group} has no snapshot at index ${index}. It was replaced by a newer one or never completed.`;
    throw new SnapshotError("OCTOPII_RAFT_SNAPSHOT_MISSING", message, {
      details: { group, index },
    });
  }

  /**
   * Holds a snapshot for a reader.
   * @returns False if it has been dropped.
   */
  hold(entry: SnapshotEntry): boolean {
    if (entry.isDropped) return false;
    entry.readers += 1;
    return true;
  }

  async release(entry: SnapshotEntry): Promise<void> {
    entry.readers -= 1;
    if (entry.isDropped && entry.readers === 0) await this.#deleteFile(entry.path, entry.group);
  }

  /** Unlists a snapshot. Its file is deleted once its last reader has released it. */
  async drop(entry: SnapshotEntry): Promise<void> {
    if (entry.isDropped) return;
    entry.isDropped = true;
    this.#entries = this.#entries.filter((one) => one !== entry);
    if (entry.readers === 0) await this.#deleteFile(entry.path, entry.group);
  }

  /** Deletes a group's obsolete files. Failures only waste space, so they are just logged. */
  async sweep(group: GroupId): Promise<void> {
    await this.#load();
    for (const [path, owner] of [...this.#obsolete])
      if (owner === group) await this.#deleteFile(path, group);
  }

  /** Creates the directory durably, once (invariant: a failed fsync is fatal). */
  prepare(): Promise<void> {
    this.#preparing ??= this.#prepare(this.#path).catch((error: unknown) => {
      if (!this.#syncFailed) this.#preparing = null;
      throw error;
    });
    return this.#preparing;
  }

  /** Creates the temporary file for a new snapshot. */
  async create(group: GroupId, metadata: SnapshotMetadata): Promise<TemporaryFile> {
    await this.#load();
    await this.prepare();
    const path = this.#getPath(this.#nextName(group, metadata, true));
    const open = (): Promise<File> => this.#fileSystem.open(path, { mode: "create" });
    const file: File = (await open().catch(ifMissing(null))) ?? (await this.#recreate().then(open));
    return {
      file,
      publish: () => {
        const published = this.#publishing.then(() => this.#publish(path, group, metadata));
        this.#publishing = published.catch(() => undefined);
        return published;
      },
      discard: async () => {
        await file.close().catch((error: unknown) => {
          this.#logger.warn({ path, error }, "Failed to close the file of an aborted snapshot");
        });
        await this.#deleteFile(path, group);
      },
    };
  }

  /** Replaces a deleted directory. Throws if its parent is gone too, as after an unmount. */
  async #recreate(): Promise<void> {
    await this.#fileSystem.readDirectory(getParentDirectory(this.#path) ?? this.#path);
    this.#logger.warn({ path: this.#path }, "Snapshot directory is missing; creating it again");
    this.#preparing = null;
    await this.prepare();
  }

  async #publish(temporary: string, group: GroupId, metadata: SnapshotMetadata): Promise<void> {
    const name = this.#nextName(group, metadata, false);
    const path = this.#getPath(name);
    try {
      await this.#fileSystem.rename(temporary, path);
      await this.#fileSystem.syncDirectory(this.#path);
    } catch (error) {
      await this.#deleteFile(path, group);
      throw error;
    }
    const replaced = this.#list(group).filter((entry) => entry.index === name.index);
    this.#entries.push({ ...name, path, readers: 0, isDropped: false });
    for (const entry of replaced) await this.drop(entry);
  }

  #load(): Promise<void> {
    this.#loading ??= this.#read().catch((error: unknown) => {
      this.#loading = null;
      throw error;
    });
    return this.#loading;
  }

  async #read(): Promise<void> {
    const texts = await listDirectory(this.#fileSystem, this.#path);
    for (const text of texts) {
      const name = parseSnapshotName(text);
      if (name === null) continue;
      const path = this.#getPath(name);
      this.#sequence = Math.max(this.#sequence, name.sequence);
      if (name.isTemporary) this.#obsolete.set(path, name.group);
      else this.#entries.push({ ...name, path, readers: 0, isDropped: false });
    }
  }

  /**
   * Durably creates a directory and its missing parents. Existing ancestors are fsynced too, where
   * permitted, because a process that crashed may have created them without an fsync.
   */
  async #prepare(path: string): Promise<void> {
    const parent = getParentDirectory(path);
    if (parent === null) return;
    const isMissing = await this.#fileSystem
      .readDirectory(path)
      .then(() => false, isMissingDirectory);
    await this.#prepare(parent);
    if (isMissing) await this.#fileSystem.makeDirectory(path);
    await this.#fileSystem.syncDirectory(parent).catch((error: unknown) => {
      if (!isMissing && path !== this.#path && ignorableSyncErrors.has(getErrorCode(error))) return;
      this.#syncFailed = true;
      throw error;
    });
  }

  #nextName(group: GroupId, { index, term }: SnapshotMetadata, isTemporary: boolean): SnapshotName {
    this.#sequence += 1;
    return { group, index, term, sequence: this.#sequence, isTemporary };
  }

  #getPath(name: SnapshotName): string {
    return `${this.#path}/${formatSnapshotName(name)}`;
  }

  /**
   * Deletes a file without an fsync. A crash may bring it back, but cannot expose a partial
   * snapshot: a file keeps its temporary name until its contents are durable.
   */
  async #deleteFile(path: string, group: GroupId): Promise<void> {
    try {
      const removal =
        path === this.corruptPath
          ? this.#fileSystem.rename(path, `${this.#path}/last.corrupt`)
          : this.#fileSystem.remove(path);
      await removal.catch(ifMissing(undefined));
      this.#obsolete.delete(path);
    } catch (error) {
      this.#obsolete.set(path, group);
      this.#logger.warn({ path, error }, "Failed to delete an obsolete snapshot file; will retry");
    }
  }
}

/** Any other error, such as a missing permission, means that the directory exists. */
const isMissingDirectory = (error: unknown): boolean => getErrorCode(error) === "ENOENT";
