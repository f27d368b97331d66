import type { FileAttributes, PeerIdentity } from "@octopii/interfaces";
import type { LaneConnection, ResolvedDependencies } from "../dependencies.js";
import { createLocalError, createStorageError, LaneError } from "../errors.js";
import { dirName } from "../name.js";
import { BasisFile } from "./basis-file.js";
import { checkDestination, DirectorySyncer, FileTarget } from "./file-target.js";
import type { PartialFileStore } from "./partial-file-store.js";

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
