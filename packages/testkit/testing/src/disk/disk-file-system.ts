import type {
  File,
  FileAttributes,
  FileLock,
  FileStats,
  FileSystem,
  OpenOptions,
} from "@octopii/interfaces";
import type { Lifetime } from "../world/simulated-event.ts";
import type { DiskAccess } from "./disk-access.ts";
import { DiskFile } from "./disk-file.ts";
import type { DiskOperation } from "./faults.ts";
import { DirectoryNode, type DiskNode, FileNode } from "./nodes.ts";
import type { DiskDevice } from "./simulated-disk.ts";
import { createSystemError } from "./system-error.ts";

/**
 * The file system of one process incarnation, backed by a simulated disk. It stores symbolic links,
 * but an operation that would follow one fails with `ELOOP` or `ENOTDIR`.
 */
export class DiskFileSystem implements FileSystem, DiskAccess {
  readonly disk: DiskDevice;
  readonly #lifetime: Lifetime;

  constructor(disk: DiskDevice, lifetime: Lifetime) {
    this.disk = disk;
    this.#lifetime = lifetime;
  }

  open(path: string, options: OpenOptions): Promise<File> {
    const { mode, durableWrites = false, permissions = 0o644 } = options;
    return this.run("open", path, () => {
      if (this.disk.openFiles >= this.disk.config.maxOpenFiles) {
        this.disk.resourceErrorCount += 1;
        throw createSystemError("EMFILE", "open", path);
      }
      const node = mode === "create" ? this.#create(path) : this.#findFile(path);
      if (mode === "create") node.permissions = permissions;
      this.disk.countHandle(this.#lifetime, 1);
      return new DiskFile(this, node, path, mode !== "read", durableWrites);
    });
  }

  stat(path: string, options?: { readonly followLinks?: boolean }): Promise<FileStats> {
    return this.run("stat", path, () => {
      const entry = this.disk.namespace.find(path, "stat");
      if (options?.followLinks !== false) assertNotLink(entry, "stat", path);
      if (entry instanceof FileNode) return entry.stat();
      return {
        isFile: false,
        isDirectory: true,
        isSymbolicLink: false,
        size: 0,
        permissions: entry.permissions,
        modifiedAtMs: entry.modifiedAtMs,
        version: `${entry.id}`,
      };
    });
  }

  getSpace(path: string): Promise<{ totalBytes: number; freeBytes: number }> {
    return this.run("stat", path, () => {
      const { namespace, config } = this.disk;
      namespace.find(path, "statfs");
      const totalBytes = config.capacityBytes;
      return { totalBytes, freeBytes: Math.max(0, totalBytes - namespace.usedBytes()) };
    });
  }

  readDirectory(path: string, page?: { after: string; limit: number }): Promise<string[]> {
    return this.run("readDirectory", path, () => {
      const names = [...this.disk.namespace.directory(path, "scandir").cached.keys()].sort();
      return page ? names.filter((name) => name > page.after).slice(0, page.limit) : names;
    });
  }

  rename(from: string, to: string): Promise<void> {
    return this.run("rename", from, () => this.disk.namespace.rename(from, to));
  }

  makeSymbolicLink(target: string, path: string): Promise<void> {
    return this.run("open", path, () => {
      this.#create(path).target = target;
    });
  }

  readSymbolicLink(path: string): Promise<string> {
    return this.run("stat", path, () => {
      const entry = this.disk.namespace.find(path, "readlink");
      if (entry instanceof FileNode && entry.target !== null) return entry.target;
      throw createSystemError("EINVAL", "readlink", path);
    });
  }

  setAttributes(path: string, attributes: Partial<FileAttributes>): Promise<void> {
    const { permissions, modifiedAtMs } = attributes;
    return this.run("setAttributes", path, () => {
      const { namespace } = this.disk;
      if (permissions !== undefined)
        namespace.directory(path, "chmod").permissions = permissions & 0o777;
      if (modifiedAtMs !== undefined) namespace.find(path, "lutimes").modifiedAtMs = modifiedAtMs;
    });
  }

  remove(path: string): Promise<void> {
    return this.run("remove", path, () => this.disk.namespace.remove(path));
  }

  makeDirectory(path: string): Promise<void> {
    return this.run("makeDirectory", path, () => this.disk.namespace.makeDirectories(path));
  }

  /** Makes durable the changes to the directory that completed before this call. */
  syncDirectory(path: string): Promise<void> {
    const { namespace } = this.disk;
    const directory = this.#findDirectory(path);
    const covered = directory === null ? null : namespace.journal.getPending(directory);
    return this.run(
      "syncDirectory",
      path,
      () => {
        namespace.directory(path, "fsync");
        if (covered !== null && this.disk.isSyncEffective) namespace.journal.sync(covered);
      },
      true,
      () => {
        if (covered !== null) namespace.journal.failSync(covered);
      },
    );
  }

  lock(path: string): Promise<FileLock> {
    return this.run("lock", path, () => {
      const directory = this.disk.namespace.directory(path, "lock");
      const owner = this.disk.locks.get(directory);
      if (owner !== undefined)
        throw createSystemError(
          "ELOCKED",
          "lock",
          path,
          `held by process ${owner.pid} (${owner.name})`,
        );
      return new DiskLock(this, directory, path, this.#lifetime);
    });
  }

  closeHandle(): void {
    if (this.#lifetime.alive) this.disk.countHandle(this.#lifetime, -1);
  }

  run<T>(
    operation: DiskOperation,
    path: string,
    execute: () => T,
    durable = false,
    onFault?: () => void,
  ): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (!this.#lifetime.alive) return;
      this.disk.submit(operation, path, durable, this.#lifetime, () => {
        const code = this.disk.faults.trigger(operation, path);
        try {
          if (code !== null) {
            this.disk.note("failure", `${code} at ${operation} of ${path}`);
            onFault?.();
            throw createSystemError(code, operation, path, "injected fault");
          }
          const result = execute();
          return () => resolve(result);
        } catch (error) {
          return () => reject(error);
        }
      });
    });
  }

  #create(path: string): FileNode {
    const { directory, name } = this.disk.namespace.parent(path, "open");
    if (directory.cached.has(name)) throw createSystemError("EEXIST", "open", path);
    return this.disk.namespace.createFile(directory, name);
  }

  #findFile(path: string): FileNode {
    const entry = this.disk.namespace.find(path, "open");
    assertNotLink(entry, "open", path);
    if (entry instanceof FileNode) return entry;
    throw createSystemError("EISDIR", "open", path);
  }

  #findDirectory(path: string): DirectoryNode | null {
    try {
      const entry = this.disk.namespace.find(path, "fsync");
      return entry instanceof DirectoryNode ? entry : null;
    } catch {
      return null;
    }
  }
}

function assertNotLink(entry: DiskNode, syscall: string, path: string): void {
  if (entry instanceof FileNode && entry.target !== null)
    throw createSystemError("ELOOP", syscall, path);
}

/** The file that a lock creates in its directory. */
const lockFileName = "lock";

/**
 * A directory lock on a simulated disk. The disk tracks the owner in memory. The lock file exists
 * only for code that lists the directory, and follows the `FileLock` contract: a dead owner's file
 * is not replaced until the new lock is confirmed.
 */
class DiskLock implements FileLock {
  readonly #access: DiskAccess;
  readonly #directory: DirectoryNode;
  readonly #path: string;
  readonly #owner: Lifetime;
  /** Null while a dead owner's lock file is still in place. */
  #file: FileNode | null = null;
  #confirmed: Promise<void> | null = null;
  #released: Promise<void> | null = null;

  constructor(access: DiskAccess, directory: DirectoryNode, path: string, owner: Lifetime) {
    this.#access = access;
    this.#directory = directory;
    this.#path = path;
    this.#owner = owner;
    access.disk.locks.set(directory, owner);
    if (!directory.cached.has(lockFileName)) this.#writeFile();
  }

  confirm(): Promise<void> {
    if (this.#released !== null)
      return Promise.reject(
        createSystemError("EBADF", "lock", this.#path, "the lock was released"),
      );
    this.#confirmed ??= this.#access.run("lock", this.#path, () => {
      if (this.#file === null) this.#writeFile();
    });
    return this.#confirmed;
  }

  release(): Promise<void> {
    this.#released ??= this.#release();
    return this.#released;
  }

  async #release(): Promise<void> {
    await this.#confirmed?.catch(() => undefined);
    await this.#access.run("lock", this.#path, () => {
      const { disk } = this.#access;
      disk.locks.delete(this.#directory);
      if (this.#file === null || this.#directory.cached.get(lockFileName) !== this.#file) return;
      disk.namespace.journal.perform([
        { directory: this.#directory, name: lockFileName, entry: null },
      ]);
    });
  }

  #writeFile(): void {
    this.#file = this.#access.disk.namespace.createFile(this.#directory, lockFileName);
    const bytes = new TextEncoder().encode(`process ${this.#owner.pid} (${this.#owner.name})\n`);
    this.#file.change({ kind: "write", position: 0, bytes });
  }
}
