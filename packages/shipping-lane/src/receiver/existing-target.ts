import { timingSafeEqual } from "node:crypto";
import type { File, FileStats, FileSystem } from "@octopii/interfaces";
import { createExistsError, createStorageError, LaneError } from "../errors.ts";
import { runsOnWindows } from "../name.ts";
import type { Target } from "./target.ts";

interface ExistingTargetOptions {
  readonly fileSystem: FileSystem;
  readonly path: string;
  /** Fsyncs the file's directory. */
  readonly syncDirectory: () => Promise<void>;
  readonly unlock: () => void;
}

/**
 * Compares a transfer with a file that it may not replace, and succeeds if they are equal.
 *
 * The sender may have no right to read the file. Chunk digests, or a failure at the first
 * difference, would let it guess the file piece by piece. It therefore sends the whole content, and
 * gets the result only at the end.
 */
export class ExistingTarget implements Target {
  readonly isDurable = true;
  readonly basis = null;
  readonly #options: ExistingTargetOptions;
  readonly #file: File;
  readonly #stats: FileStats;
  #position = 0;
  #isEqual = true;
  /** The last read, which must finish before the handle is closed. */
  #reading: Promise<unknown> = Promise.resolve();

  constructor(options: ExistingTargetOptions, file: File, stats: FileStats) {
    this.#options = options;
    this.#file = file;
    this.#stats = stats;
  }

  /**
   * Returns null unless the path is a readable regular file of the right size.
   * @param size - Null for a stream, which may have any size.
   */
  static async open(
    options: ExistingTargetOptions,
    size: number | null,
  ): Promise<ExistingTarget | null> {
    const { fileSystem, path } = options;
    const stats = await fileSystem.stat(path, { followLinks: false }).catch(() => null);
    if (stats === null || !stats.isFile || (size !== null && size !== stats.size)) return null;
    const mode = runsOnWindows && canSync(stats) ? "readWrite" : "read";
    const file = await fileSystem.open(path, { mode }).catch(() => null);
    return file === null ? null : new ExistingTarget(options, file, stats);
  }

  async write(data: Uint8Array): Promise<void> {
    const existing = new Uint8Array(data.length);
    const reading = this.#file.read(existing, this.#position);
    this.#reading = reading.catch(() => undefined);
    this.#position += data.length;
    const count = await reading.catch((cause: unknown) => {
      throw createStorageError(this.#options.path, "read", cause);
    });
    if (count < data.length) throw this.#createConflictError();
    if (!timingSafeEqual(existing, data)) this.#isEqual = false;
  }

  async publish(): Promise<void> {
    const { fileSystem, path, syncDirectory } = this.#options;
    if (!this.#isEqual || this.#position !== this.#stats.size) throw this.#createConflictError();
    let stats: FileStats;
    try {
      // Success promises that the content is durable, but the file's writer may have crashed before
      // its fsync. So fsync the file and its directory, although nothing was written.
      if (canSync(this.#stats)) await this.#file.sync();
      await syncDirectory();
      stats = await fileSystem.stat(path, { followLinks: false });
    } catch (cause) {
      if (cause instanceof LaneError) throw cause;
      throw createStorageError(path, "fsync", cause, "unknown");
    }
    // Another program may have changed the file during the comparison.
    if (stats.size !== this.#stats.size || stats.modifiedAtMs !== this.#stats.modifiedAtMs)
      throw this.#createConflictError();
    // There is nothing to discard, so this only closes the file and releases the lock.
    await this.abandon();
  }

  async abandon(): Promise<void> {
    await this.#reading;
    // Nothing was written, so a failure to close loses no data.
    await this.#file.close().catch(() => undefined);
    this.#options.unlock();
  }

  #createConflictError(): LaneError {
    const problem =
      "already exists with different content. Choose another path, or repeat the transfer with the 'replace' option";
    return createExistsError(this.#options.path, problem);
  }
}

/** Windows can fsync only a writable handle, which a read-only file does not allow. */
const canSync = ({ permissions }: FileStats): boolean =>
  !runsOnWindows || (permissions & 0o200) !== 0;
