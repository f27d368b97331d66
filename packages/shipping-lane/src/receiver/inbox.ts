import { createHash } from "node:crypto";
import type { FileAttributes, PeerIdentity } from "@octopii/interfaces";
import type { LaneConnection, ResolvedDependencies } from "../dependencies.js";
import { createLocalError, createStorageError, getSystemCode, LaneError } from "../errors.js";
import { dirName, runsOnWindows } from "../name.js";
import type { Entry } from "../protocol/frames.js";
import { BasisFile } from "./basis-file.js";
import { checkDestination, DirectorySyncer, FileTarget } from "./file-target.js";
import type { PartialFileStore } from "./partial-file-store.js";

/** The bytes hashed at a time when an existing file is compared. */
const compareBytes = 262_144;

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
   * Checks that the path of an entry below `root` contains no link, and creates the entry if it is
   * a directory. The checks are not cached, because a link may be planted between two entries.
   * @param onRead - Called between the chunks of an existing file. Throws to stop the comparison.
   * @returns whether the entry is now complete and durable, so that no content is needed.
   * @throws {LaneError} `EXISTS`, `STORAGE_FAILED`
   */
  async prepareEntry(
    root: string,
    { names, checksum }: Entry,
    size: number | null,
    onRead: () => void,
  ): Promise<boolean> {
    const { fileSystem } = this.#dependencies;
    const throwIfSyncFailed = this.#directories.watch();
    let path = root;
    try {
      for (const name of names) {
        if (!(await fileSystem.stat(path, { followLinks: false })).isDirectory)
          throw createObstacleError(path);
        path += `/${name}`;
      }
      const stats = await fileSystem.stat(path, { followLinks: false }).catch((error: unknown) => {
        if (getSystemCode(error) === "ENOENT") return null;
        throw error;
      });
      if (stats !== null && !(checksum === null ? stats.isDirectory : stats.isFile))
        throw createObstacleError(path);
      if (checksum === null) {
        // Unlike `makeDirectory()`, this fails if the parent of `root` is missing.
        await fileSystem.stat(dirName(path));
        await fileSystem.makeDirectory(path);
      } else if (stats?.size !== size || !(await this.#syncIfEqual(path, checksum, onRead)))
        return false;
      // An attempt that crashed may have created the entry without making it durable.
      await this.#directories.sync(dirName(path));
      throwIfSyncFailed();
      return true;
    } catch (error) {
      throw error instanceof LaneError ? error : createStorageError(path, "check or create", error);
    }
  }

  /** Returns whether the file has the given SHA-256, and fsyncs it if so. */
  async #syncIfEqual(path: string, checksum: string, onRead: () => void): Promise<boolean> {
    // Windows cannot fsync a read-only handle.
    const mode = runsOnWindows ? "readWrite" : "read";
    const file = await this.#dependencies.fileSystem.open(path, { mode });
    try {
      const hash = createHash("sha256");
      const buffer = Buffer.allocUnsafe(compareBytes);
      for (let offset = 0; ; offset += compareBytes) {
        const count = await file.read(buffer, offset);
        hash.update(buffer.subarray(0, count));
        if (count < compareBytes) break;
        onRead();
      }
      if (hash.digest("hex") !== checksum) return false;
      await file.sync();
      return true;
    } finally {
      await file.close();
    }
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
    const key = partials.computeKey(requester.connection.peer, path);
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
        allowed,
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

const createObstacleError = (path: string): LaneError =>
  createLocalError(
    "OCTOPII_LANE_EXISTS",
    `${path} is a symbolic link, or has another type than on the sender. Remove it.`,
    "a symbolic link or a file of another type is in its path",
  );

/** A transfer that holds or requests the lock on a path. */
interface LockRequester {
  readonly connection: LaneConnection;
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  /** Aborts the transfer, unless it is being published. */
  readonly abort: (reason: unknown) => void;
}

/** Allows one incoming transfer at a time per destination path. */
class PathLocks {
  readonly #held = new Map<
    string,
    { readonly holder: LockRequester; readonly released: Promise<void> }
  >();

  /**
   * Locks `path`. A transfer from the same peer on a new connection replaces the current holder,
   * because a crashed sender may reconnect before its old connection times out.
   * @returns a function that releases the lock.
   * @throws {LaneError} `EXISTS` if another transfer holds the lock.
   * @throws the reason of the requester's signal if it aborts while waiting.
   */
  async acquire(path: string, requester: LockRequester): Promise<() => void> {
    for (let held = this.#held.get(path); held !== undefined; held = this.#held.get(path)) {
      const { holder, released } = held;
      if (!holder.signal.aborted && !isReconnection(holder.connection, requester.connection)) {
        throw createLocalError(
          "OCTOPII_LANE_EXISTS",
          `Another transfer to ${path} is in progress.`,
          "another transfer to the same name is in progress",
        );
      }
      const reason = "the sender restarted it on another connection";
      holder.abort(
        createLocalError(
          "OCTOPII_LANE_INTERRUPTED",
          `The transfer to ${path} was aborted: ${reason}.`,
          reason,
        ),
      );
      await released;
      requester.signal.throwIfAborted();
    }
    let release = (): void => undefined;
    const released = new Promise<void>((resolve) => {
      release = resolve;
    });
    this.#held.set(path, { holder: requester, released });
    return () => {
      this.#held.delete(path);
      release();
    };
  }
}

const isReconnection = (old: LaneConnection, next: LaneConnection): boolean =>
  old !== next && isSamePeer(old.peer, next.peer);
const isSamePeer = (one: PeerIdentity, other: PeerIdentity): boolean =>
  one.name === other.name && one.cluster === other.cluster && one.nodeId === other.nodeId;
