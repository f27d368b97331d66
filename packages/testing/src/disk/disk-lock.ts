import type { FileLock } from "@octopii/interfaces";
import type { Lifetime } from "../world/simulated-event.js";
import type { DiskAccess } from "./disk-access.js";
import type { DirectoryNode, FileNode } from "./nodes.js";
import { createSystemError } from "./system-error.js";

/** The file that a lock creates in its directory. */
const lockFileName = "lock";

/**
 * A directory lock on a simulated disk. The disk tracks the owner in memory. The lock file exists
 * only for code that lists the directory, and follows the `FileLock` contract: a dead owner's file
 * is not replaced until the new lock is confirmed.
 */
export class DiskLock implements FileLock {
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
