import type { ResolvedDependencies } from "../dependencies.js";
import { createLocalError, getSystemCode } from "../error-details.js";
import { LaneError } from "../errors.js";
import { dirName } from "../name.js";
import { BasisFile } from "./basis-file.js";
import { DirectorySyncer } from "./directory-syncer.js";
import { FileTarget } from "./file-target.js";
import type { PartialFileStore } from "./partial-file-store.js";
import { type LockRequester, PathLocks } from "./path-locks.js";
import { createStorageError } from "./storage-error.js";

/** Creates the {@link FileTarget} of each incoming file. */
export class Inbox {
  readonly #dependencies: ResolvedDependencies;
  readonly #partials: PartialFileStore;
  readonly #directories: DirectorySyncer;
  readonly #locks = new PathLocks();

  constructor(dependencies: ResolvedDependencies, partials: PartialFileStore) {
    this.#dependencies = dependencies;
    this.#partials = partials;
    this.#directories = new DirectorySyncer(dependencies.fileSystem);
  }

  /**
   * Locks `path`, creates a temporary file, and opens the partial file of the sender's previous
   * attempt, if any.
   * @throws {LaneError} `EXISTS`, `STORAGE_FAILED`
   */
  async open(path: string, replace: boolean, requester: LockRequester): Promise<FileTarget> {
    const { fileSystem, logger } = this.#dependencies;
    const partials = this.#partials;
    const directories = this.#directories;
    const key = await partials.computeKey(requester.connection.peer, path);
    const unlock = await this.#locks.acquire(path, requester);
    const temporary = partials.reserve(dirName(path), key);
    try {
      const partial = await partials.find(dirName(path), key);
      const assertPathFree = replace ? null : (): Promise<void> => this.#assertPathFree(path);
      await assertPathFree?.();
      const file = await fileSystem.open(temporary, { mode: "create" });
      const basis =
        partial === null ? null : await BasisFile.open(this.#dependencies, partial, partials);
      return new FileTarget({
        file,
        temporary,
        path,
        key,
        basis,
        partials,
        fileSystem,
        directories,
        logger,
        assertPathFree,
        unlock,
      });
    } catch (error) {
      partials.release(temporary);
      unlock();
      throw error instanceof LaneError ? error : createStorageError(path, "create", error);
    }
  }

  /** @throws {LaneError} `EXISTS` if `path` exists. */
  async #assertPathFree(path: string): Promise<void> {
    const file = await this.#dependencies.fileSystem
      .open(path, { mode: "read" })
      .catch((error: unknown) => {
        if (getSystemCode(error) === "ENOENT") return null;
        if (getSystemCode(error) === "EISDIR") throw createExistsError(path);
        throw createStorageError(path, "check for", error);
      });
    if (file === null) return;
    await file.close();
    throw createExistsError(path);
  }
}

const createExistsError = (path: string): LaneError =>
  createLocalError(
    "OCTOPII_LANE_EXISTS",
    `${path} already exists. Choose another path or set the 'replace' option.`,
    "a file with that name already exists",
  );
