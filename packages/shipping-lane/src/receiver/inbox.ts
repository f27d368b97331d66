import type { FileAttributes } from "@octopii/interfaces";
import type { ResolvedDependencies } from "../dependencies.js";
import { LaneError } from "../errors.js";
import { dirName } from "../name.js";
import { BasisFile } from "./basis-file.js";
import { checkDestination } from "./destination.js";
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
   * @throws {LaneError} `EXISTS`, `NAME_INVALID`, `STORAGE_FAILED`
   */
  async open(
    path: string,
    replace: boolean,
    requester: LockRequester,
    attributes: FileAttributes | undefined,
  ): Promise<FileTarget> {
    const { fileSystem, logger } = this.#dependencies;
    const partials = this.#partials;
    const directories = this.#directories;
    const key = await partials.computeKey(requester.connection.peer, path);
    const unlock = await this.#locks.acquire(path, requester);
    const temporary = partials.reserve(dirName(path), key);
    try {
      const partial = await partials.find(dirName(path), key);
      const allowed = await checkDestination(fileSystem, path, replace);
      // A file stays private until it is published. Other content is created with its final mode,
      // so that the umask applies.
      const permissions =
        allowed & (attributes === undefined ? 0o644 : attributes.permissions & 0o600);
      const file = await fileSystem.open(temporary, { mode: "create", permissions });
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
        replace,
        attributes,
        unlock,
      });
    } catch (error) {
      partials.release(temporary);
      unlock();
      throw error instanceof LaneError ? error : createStorageError(path, "create", error);
    }
  }
}
