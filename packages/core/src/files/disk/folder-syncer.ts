import { getParentDirectory, ifMissing } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";

interface Syncs {
  failures: number;
  latest?: { isStarted: boolean; readonly done: Promise<void> };
}

/**
 * Makes the folders of the copies and their entries durable. Concurrent callers share an fsync.
 *
 * A failed fsync may discard any entry of the folder that was not durable yet, and the next one
 * would succeed without it. A change therefore counts only if no fsync of its folder has failed
 * since it began, even one that another caller has started.
 */
export class FolderSyncer {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #made = new Set<string>();
  readonly #making = new Map<string, Promise<void>>();
  /** The folders that this process has created, and whose names are not known to be durable. */
  readonly #unconfirmed = new Set<string>();
  readonly #syncs = new Map<string, Syncs>();

  /** @param directory - The data directory, which contains the folders at any depth. */
  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  /** Resolves once the folder and its parents exist durably. */
  async make(folder: string): Promise<void> {
    if (folder.length <= this.#directory.length || this.#made.has(folder)) return;
    const start = (): Promise<void> =>
      this.#make(folder).finally(() => this.#making.delete(folder));
    await this.#making.getOrInsertComputed(folder, start);
  }

  /** Call it after a failure, because a folder may have been removed. */
  forget(): void {
    this.#made.clear();
  }

  /** Runs `change`, and resolves once the entries that it has changed in `folder` are durable. */
  async commit(folder: string, change?: () => Promise<unknown>): Promise<void> {
    const syncs = this.#syncs.getOrInsertComputed(folder, () => ({ failures: 0 }));
    const { failures } = syncs;
    await change?.();
    await this.#sync(folder, syncs);
    if (syncs.failures !== failures) throw new Error(`an fsync of ${folder} has failed`);
  }

  async #make(folder: string): Promise<void> {
    const parent = getParentDirectory(folder) as string;
    const fileSystem = this.#fileSystem;
    await this.make(parent);
    await this.commit(parent, async () => {
      if ((await fileSystem.stat(folder).catch(ifMissing(null))) === null) {
        this.#unconfirmed.add(folder);
        return fileSystem.makeDirectory(folder);
      }
      if (!this.#unconfirmed.has(folder)) return;
      // Only a new entry is written again. The folder is still empty, so a crash loses nothing.
      await fileSystem.rename(folder, `${folder}.new`);
      await fileSystem.rename(`${folder}.new`, folder);
    });
    this.#unconfirmed.delete(folder);
    this.#made.add(folder);
  }

  /** A running fsync may miss the caller's change, so the caller waits for the next one. */
  #sync(folder: string, syncs: Syncs): Promise<void> {
    const { latest } = syncs;
    if (latest?.isStarted === false) return latest.done;
    const start = async (): Promise<void> => {
      next.isStarted = true;
      try {
        await this.#fileSystem.syncDirectory(folder);
      } catch (error) {
        syncs.failures++;
        throw error;
      }
    };
    const next = { isStarted: false, done: Promise.resolve(latest?.done).then(start, start) };
    syncs.latest = next;
    return next.done;
  }
}
