/** Options of {@link FileSystem.open}. */
export interface OpenOptions {
  /**
   * - `read`: opens an existing file read-only. Does not wait for the writer of a named pipe.
   * - `readWrite`: opens an existing file for reading and writing.
   * - `create`: creates a file for reading and writing; fails with `EEXIST` if it exists.
   */
  readonly mode: "read" | "readWrite" | "create";
  /**
   * If true, each `write()` resolves only once its bytes are on stable storage (`O_DSYNC`, or a
   * write followed by fsync). Default: false, so bytes are durable after the next `sync()`.
   */
  readonly durableWrites?: boolean;
  /** The permission bits of a created file, before the umask is applied. Default: `0o644`. */
  readonly permissions?: number;
  /**
   * Set this for a path outside the data directory, which may be on an unresponsive mount.
   * Operations on the file then cannot block those on files without this option. Default: false.
   */
  readonly mayHang?: boolean;
}

/** The attributes of a file that a copy preserves. */
export interface FileAttributes {
  /** The permission bits, from 0 to `0o777`. Excludes setuid, setgid and sticky. */
  readonly permissions: number;
  /** The modification time in milliseconds since 1970, with microsecond precision. */
  readonly modifiedAtMs: number;
}

/** The result of `stat()`. */
export interface FileStats extends FileAttributes {
  /** True for a regular file, false for a directory, pipe, socket or device. */
  readonly isFile: boolean;
  readonly isDirectory: boolean;
  /** Can be true only with `followLinks: false`. A file system without links may omit it. */
  readonly isSymbolicLink?: boolean;
  /** True if the sticky bit is set, as on `/tmp`. May be omitted otherwise. */
  readonly isSticky?: boolean;
  /** True for a regular file with several hard links. May be omitted otherwise. */
  readonly isHardLinked?: boolean;
  /** The size in bytes. */
  readonly size: number;
  /**
   * An opaque value that differs between files, and changes when the file is written or its
   * attributes are set.
   */
  readonly version: string;
  /**
   * Like `version`, but unchanged by a new or removed hard link. A program that restores the
   * modification time can write the file without changing it. Default: `version`.
   */
  readonly contentVersion?: string;
}

/** An open file. Operations may run concurrently unless they touch the same bytes. */
export interface File {
  /**
   * Writes `buffers` consecutively, starting at byte offset `position`. Resolves once every byte is
   * written: a short write is retried or causes a rejection. Do not modify the buffers until the
   * promise settles.
   */
  write(buffers: readonly Uint8Array[], position: number): Promise<void>;
  /**
   * Reads into `buffer` from byte offset `position`. Resolves with the number of bytes read, which
   * is less than `buffer.length` only at the end of the file.
   */
  read(buffer: Uint8Array, position: number): Promise<number>;
  /**
   * Resolves once all earlier writes and the file size are on stable storage. After a rejection,
   * the kernel may have dropped the data (invariant: a failed fsync is fatal). A file of the
   * default file system then rejects every later call of this method.
   */
  sync(): Promise<void>;
  /**
   * Shrinks the file, or extends it with zeros, to `size` bytes. Durable after the next `sync()`.
   */
  truncate(size: number): Promise<void>;
  /** Returns the file size in bytes. */
  size(): Promise<number>;
  /**
   * Describes the open file. Any write that starts after the promise resolves changes `version`. To
   * ensure this, the call may wait briefly if the file has just been changed.
   */
  stat(): Promise<FileStats>;
  /** Sets the given attributes, regardless of the umask. Durable after the next `sync()`. */
  setAttributes(attributes: Partial<FileAttributes>): Promise<void>;
  /** Closes the file without syncing it. Idempotent. */
  close(): Promise<void>;
}

/**
 * An exclusive lock on a directory.
 *
 * The lock excludes other owners immediately, but is provisional until `confirm()`. A caller that
 * finds the directory unusable can therefore release the lock and leave the directory unchanged,
 * including stale lock files.
 */
export interface FileLock {
  /**
   * Makes the lock final: takes over the lock file and removes stale ones. Call this before the
   * first change to the directory. Idempotent. Rejects with `EBADF` after `release()`, and with
   * `ELOCKED` if the lock file was removed or replaced.
   */
  confirm(): Promise<void>;
  /**
   * Checks that a confirmed lock, and the file in its directory that its owner appends to, are
   * still in place. A file system that other programs cannot modify may omit this method.
   * @param listRequired - Returns the names of other files that the directory must contain.
   * @throws an error with code `ESTALE` if one of those, the lock file or the file at `path` is
   *   missing, if one of the last two was replaced, or if the file is shorter than `minBytes`. The
   *   first of consecutive calls with one `path` records the file's identity.
   */
  verify?(path: string, minBytes: number, listRequired?: () => Iterable<string>): void;
  /**
   * Releases the lock. Releasing a provisional lock restores the files that {@link FileSystem.lock}
   * found. Releasing a confirmed lock removes the lock file. Idempotent.
   */
  release(): Promise<void>;
}

/**
 * File access for a package's data directory. Errors carry the operating system's `code`, such as
 * `ENOENT`, `EEXIST`, `ENOSPC` or `EIO`. Paths use `/` and are absolute or relative to the working
 * directory.
 */
export interface FileSystem {
  open(path: string, options: OpenOptions): Promise<File>;
  /**
   * Describes the file at `path` without opening it. If `followLinks` is false and `path` is a
   * symbolic link, describes the link, which is neither a file nor a directory (lstat).
   */
  stat(
    path: string,
    options?: Pick<OpenOptions, "mayHang"> & { readonly followLinks?: boolean },
  ): Promise<FileStats>;
  /**
   * Returns the size of the file system that contains `path`, and the bytes that an unprivileged
   * process can still write to it (statfs). Without this method, a node cannot detect a low disk.
   */
  getSpace?(path: string): Promise<{
    readonly totalBytes: number;
    readonly freeBytes: number;
    /** Absent or 0 if the file system does not limit the number of files. */
    readonly totalInodes?: number;
    readonly freeInodes?: number;
  }>;
  /**
   * Lists the names in a directory, sorted by UTF-16 code unit.
   * @param page - Selects the first `limit` names that sort after `after`. The default file system
   *   then needs bounded memory and event loop time, however large the directory is.
   */
  readDirectory(
    path: string,
    page?: { readonly after: string; readonly limit: number },
  ): Promise<string[]>;
  /**
   * Renames a file, atomically replacing `to`, or a directory if `to` does not exist. Durable after
   * `syncDirectory()` on the parents. On Windows, `to` and the files of a directory must be closed.
   */
  rename(from: string, to: string): Promise<void>;
  /**
   * Creates a symbolic link at `path`, or rejects with `EEXIST`. Durable after `syncDirectory()` on
   * the parent. A file system without links omits this method and `readSymbolicLink()`.
   */
  makeSymbolicLink?(target: string, path: string): Promise<void>;
  /** Returns the target of a symbolic link. Rejects with `EINVAL` if `path` is not a link. */
  readSymbolicLink?(path: string): Promise<string>;
  /**
   * Sets the attributes of a directory, or the time of a symbolic link, which is never followed. A
   * directory keeps its setgid and sticky bits. Durable after `syncDirectory()` on the directory,
   * or on the link's parent. A file system that does not store them omits this method.
   */
  setAttributes?(path: string, attributes: Partial<FileAttributes>): Promise<void>;
  /** Removes a file. Durable after `syncDirectory` on the parent. */
  remove(path: string): Promise<void>;
  /**
   * Creates a directory and any missing parents. Succeeds if the directory exists. Durable after
   * `syncDirectory()` on the parents.
   */
  makeDirectory(path: string): Promise<void>;
  /** Resolves when the entries of the directory are on stable storage. */
  syncDirectory(path: string): Promise<void>;
  /**
   * Locks the directory at `path` with a lock file inside it.
   *
   * Rejects with code `ELOCKED`, naming the owner's pid, if a running process (including this one)
   * holds the lock, or if the owner's state cannot be determined. The directory is then unchanged.
   * The error's `details.runningOwner` may describe an owner that is known to be running.
   * A stale lock, left by a dead process or from before a reboot, does not block the call; its file
   * remains until the new lock is confirmed.
   */
  lock(path: string): Promise<FileLock>;
}
