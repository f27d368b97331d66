import type { FileAttributes, PeerIdentity } from "@octopii/interfaces";
import type { LaneConnection, ResolvedDependencies } from "../dependencies.js";
import { createLocalError, createStorageError, LaneError } from "../errors.js";
import { dirName } from "../name.js";
import { BasisFile } from "./basis-file.js";
import { BatchTarget, type BatchTargetOptions, resolveEntry } from "./batch-target.js";
import {
  checkDestination,
  DirectorySyncer,
  FileTarget,
  type FileTargetOptions,
} from "./file-target.js";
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
   * Locks the files of a batch.
   * @throws {LaneError} `EXISTS`
   */
  async openBatch(
    batch: Pick<BatchTargetOptions, "root" | "entries" | "replace" | "onWork">,
    requester: LockRequester,
  ): Promise<BatchTarget> {
    const { root, entries, replace } = batch;
    const paths = entries.flatMap((entry) =>
      entry.size === null ? [] : resolveEntry(root, entry),
    );
    return new BatchTarget({
      ...batch,
      fileSystem: this.#dependencies.fileSystem,
      directories: this.#directories,
      signal: requester.signal,
      unlock: await this.#locks.acquire(paths, requester),
      create: (path, { attributes }, allowed) =>
        this.#create(path, requester, { replace, attributes, allowed, unlock: () => undefined }),
    });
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
    const unlock = await this.#locks.acquire([path], requester);
    return this.#create(path, requester, { replace, attributes, unlock });
  }

  async #create(
    path: string,
    requester: LockRequester,
    options: Pick<FileTargetOptions, "replace" | "attributes" | "unlock"> & { allowed?: number },
  ): Promise<FileTarget> {
    const { replace, attributes, unlock } = options;
    const { fileSystem, logger } = this.#dependencies;
    const partials = this.#partials;
    const directories = this.#directories;
    const key = partials.computeKey(requester.connection.peer, path);
    const temporary = partials.reserve(dirName(path), key);
    try {
      const partial = await partials.find(dirName(path), key);
      const allowed = options.allowed ?? (await checkDestination(fileSystem, path, replace));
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
   * Locks all of `paths` at once, so that a waiting transfer holds no lock. A transfer from the
   * same peer on a new connection replaces the current holder, because a crashed sender may
   * reconnect before its old connection times out.
   * @returns a function that releases the lock.
   * @throws {LaneError} `EXISTS` if another transfer holds the lock.
   * @throws the reason of the requester's signal if it aborts while waiting.
   */
  async acquire(paths: readonly string[], requester: LockRequester): Promise<() => void> {
    for (;;) {
      const path = paths.find((one) => this.#held.has(one));
      const held = path === undefined ? undefined : this.#held.get(path);
      if (held === undefined) break;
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
    for (const path of paths) this.#held.set(path, { holder: requester, released });
    return () => {
      for (const path of paths) this.#held.delete(path);
      release();
    };
  }
}

const isReconnection = (old: LaneConnection, next: LaneConnection): boolean =>
  old !== next && isSamePeer(old.peer, next.peer);
const isSamePeer = (one: PeerIdentity, other: PeerIdentity): boolean =>
  one.name === other.name && one.cluster === other.cluster && one.nodeId === other.nodeId;
