import { dirname } from "node:path";
import type { Semaphore } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { fileConcurrency, forEachConcurrently } from "../concurrency.ts";
import { createLocalError, createStorageError, getSystemCode } from "../errors.ts";
import type { PartialFileStore } from "./partial-file-store.ts";

/** Whether opening the directory failed. Its fsync has not started, so no entry was discarded. */
const isOpenError = (error: unknown): boolean =>
  (error as { syscall?: unknown }).syscall === "open" ||
  ["ENOENT", "ENOTDIR", "EMFILE", "ENFILE"].includes(getSystemCode(error));

interface UnsyncedEntry {
  /** The number of fsyncs that had failed before the entry was written. */
  readonly failures: number;
  /** Identifies the transfer that may remove the entry. Null if it replaced another entry. */
  readonly creator: object | null;
}

/**
 * Tracks the directory entries that a lane writes until they are durable.
 *
 * Concurrent transfers share directories. A failed fsync may discard the entries of any of them,
 * and later fsyncs would succeed without those entries. A transfer that trusted its own fsync could
 * thus acknowledge a file that a power failure removes. An entry therefore counts as durable only
 * if no fsync has failed since it was written. Otherwise `confirm()` refuses it, and everything
 * below it, until it is written again.
 *
 * Failures are not counted per directory, because one directory can have several paths.
 */
export class DirectorySyncer {
  readonly #fileSystem: FileSystem;
  readonly #unsynced = new Map<string, UnsyncedEntry>();
  readonly #partials: PartialFileStore;
  readonly #linkLock: Semaphore;
  readonly #running = new Map<Promise<void>, string>();
  #failures = 0;

  constructor(fileSystem: FileSystem, partials: PartialFileStore, linkLock: Semaphore) {
    this.#linkLock = linkLock;
    this.#partials = partials;
    this.#fileSystem = fileSystem;
  }

  /** Runs `write`, which creates or replaces the entry at `path`. */
  async track(path: string, creator: object | null, write: () => unknown): Promise<void> {
    const failures = this.#failures;
    await write();
    this.#unsynced.set(path, { failures, creator });
  }

  /**
   * Fsyncs a directory. The kernel may report lost entries to only one of several concurrent
   * fsyncs, and that one may settle last. A success therefore counts once the others have settled.
   */
  async sync(directory: string): Promise<void> {
    const covered = [...this.#unsynced].filter(([path]) => dirname(path) === directory);
    const syncing = this.#fileSystem.syncDirectory(directory).catch((error: unknown) => {
      if (!isOpenError(error)) this.#failures++;
      throw error;
    });
    this.#running.set(syncing, directory);
    await syncing.finally(() => this.#running.delete(syncing));
    const others = [...this.#running].filter(([, path]) => path === directory);
    await Promise.allSettled(others.map(([other]) => other));
    for (const [path, entry] of covered)
      if (entry.failures === this.#failures && this.#unsynced.get(path) === entry)
        this.#unsynced.delete(path);
  }

  /**
   * Fsyncs `directories`, and ensures that `paths`, which the caller has locked, are durable.
   * @throws {LaneError} `STORAGE_FAILED`
   */
  async confirm(paths: string[], directories: Iterable<string>, creator: object): Promise<void> {
    const all = new Set([
      ...directories,
      ...this.#findUnsynced(paths).map((path) => dirname(path)),
    ]);
    try {
      await forEachConcurrently([...all], fileConcurrency, (directory) =>
        this.sync(directory).catch((cause: unknown) => {
          throw createStorageError(directory, "fsync the directory", cause, "unknown");
        }),
      );
      const [lost] = this.#findUnsynced(paths);
      if (lost === undefined) return;
      throw createLocalError(
        "OCTOPII_LANE_STORAGE_FAILED",
        `${lost} may not survive a power failure, because a directory fsync failed. Check the disk, move the entry away if it still exists, and repeat the transfer.`,
        "a directory fsync failed; move the target away on the receiver and repeat the transfer",
        { outcome: "unknown" },
      );
    } catch (error) {
      await this.#undo(creator);
      throw error;
    }
  }

  /** Returns the unsynced entries among `paths` and their ancestors. */
  #findUnsynced(paths: string[]): string[] {
    const all = new Set(paths);
    // The loop also visits the paths that it adds, so it climbs to the root.
    for (const path of all) all.add(dirname(path));
    return [...all].filter((path) => this.#unsynced.has(path));
  }

  /**
   * Writes a new directory's entry again, because other batches may have put files in it. None of
   * them was confirmed, so a crash between the renames loses nothing that a sender relies on.
   * A link that took the vacant name would redirect their writes, so none is created meanwhile.
   */
  async #rewrite(path: string): Promise<void> {
    await this.#linkLock.acquire(new AbortController().signal);
    const temporary = this.#partials.reserve(dirname(path), "directory");
    try {
      await this.#fileSystem.rename(path, temporary);
      await this.track(path, null, () => this.#fileSystem.rename(temporary, path));
    } finally {
      this.#partials.release(temporary);
      this.#linkLock.release();
    }
  }

  /** Removes a transfer's new entries that may be lost, so that a retry creates them again. */
  async #undo(creator: object): Promise<void> {
    const own = [...this.#unsynced].filter(([, entry]) => entry.creator === creator);
    // Newest first, so that children precede their parents. An entry is at risk only if an fsync
    // has failed since it was written.
    for (const [path, { failures }] of own.reverse()) {
      if (failures === this.#failures) continue;
      try {
        const stats = await this.#fileSystem.stat(path, { followLinks: false });
        if (stats.isDirectory) {
          await this.#rewrite(path);
          continue;
        }
        await this.#fileSystem.remove(path);
        this.#unsynced.delete(path);
      } catch {
        // The entry stays tracked, so `confirm()` keeps refusing it.
      }
    }
  }
}
