import { getParentDirectory } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";

/** Makes the folders of the copies and their entries durable. Concurrent callers share an fsync. */
export class FolderSyncer {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #made = new Map<string, Promise<unknown>>();
  /** The latest fsync of each folder. */
  readonly #syncs = new Map<string, { isStarted: boolean; readonly done: Promise<void> }>();

  /** @param directory - The data directory, two levels above the folders. */
  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
  }

  make(folder: string): Promise<unknown> {
    const parents = [getParentDirectory(folder) as string, this.#directory];
    const made =
      this.#made.get(folder) ??
      this.#fileSystem
        .makeDirectory(folder)
        .then(() => Promise.all(parents.map((parent) => this.sync(parent))));
    this.#made.set(folder, made);
    return made;
  }

  /** Call it after a failure, because a folder may not have been made, or may have been removed. */
  forget(): void {
    this.#made.clear();
  }

  /** A running fsync may miss the caller's change, so the caller waits for the next one. */
  sync(folder: string): Promise<void> {
    const last = this.#syncs.get(folder);
    if (last?.isStarted === false) return last.done;
    const start = (): Promise<void> => {
      next.isStarted = true;
      return this.#fileSystem.syncDirectory(folder);
    };
    const next = { isStarted: false, done: Promise.resolve(last?.done).then(start, start) };
    this.#syncs.set(folder, next);
    return next.done;
  }
}
