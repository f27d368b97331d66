import { createHash } from "node:crypto";
import type { FileStats, FileSystem } from "@octopii/interfaces";
import { fileConcurrency, forEachConcurrently } from "../concurrency.js";
import {
  createLocalError,
  createStorageError,
  getSystemCode,
  LaneError,
  withDetails,
} from "../errors.js";
import { dirName, runsOnWindows } from "../name.js";
import { type Entry, sumSizes } from "../protocol/frames.js";
import { checkDestination, type DirectorySyncer, type FileTarget } from "./file-target.js";
import type { Target } from "./target.js";

/** The bytes hashed at a time when an existing file is compared. */
const compareBytes = 262_144;

/** Constructor options of {@link BatchTarget}. */
export interface BatchTargetOptions {
  readonly fileSystem: FileSystem;
  readonly directories: DirectorySyncer;
  readonly root: string;
  readonly entries: readonly Entry[];
  readonly replace: boolean;
  /** Aborts when the transfer fails. */
  readonly signal: AbortSignal;
  /** Called after each piece of disk work, during which no bytes flow. */
  readonly onWork: () => void;
  /** @param allowed - The result of {@link checkDestination}. */
  readonly create: (path: string, entry: Entry, allowed: number) => Promise<FileTarget>;
  /** Releases the locks on the files. */
  readonly unlock: () => void;
}

/**
 * Receives a batch of a directory's entries. A single file is written as it arrives, so it can be
 * resumed. Several files are collected in memory, and written in parallel once they are verified.
 */
export class BatchTarget implements Target {
  readonly #options: BatchTargetOptions;
  readonly #throwIfSyncFailed: () => void;
  /** The files whose content is needed, each with the permission bits that it may have. */
  readonly #needed = new Map<Entry, number>();
  #single: FileTarget | null = null;
  #content = new Uint8Array(0);
  #length = 0;

  constructor(options: BatchTargetOptions) {
    this.#options = options;
    this.#throwIfSyncFailed = options.directories.watch();
  }

  get basis(): Target["basis"] {
    return this.#single?.basis ?? null;
  }

  /**
   * Checks that no path contains a link, creates the directories, and compares the existing files.
   * @returns for each entry, whether its content is needed.
   * @throws {LaneError} `EXISTS`, `STORAGE_FAILED`
   */
  async prepare(): Promise<boolean[]> {
    const { entries, root, create } = this.#options;
    const checked = new Set<string>();
    await this.#forEach(entries, 1, (entry) => this.#prepareDirectories(entry, checked));
    const files = entries.filter(({ size }) => size !== null);
    await this.#forEach(files, fileConcurrency, (entry, path) => this.#compare(entry, path));
    const [first] = this.#needed;
    if (entries.length === 1 && first !== undefined)
      this.#single = await create(resolveEntry(root, first[0]), ...first);
    else this.#content = new Uint8Array(sumSizes([...this.#needed.keys()]));
    return entries.map((entry) => this.#needed.has(entry));
  }

  async write(data: Uint8Array, isCopy: boolean): Promise<void> {
    if (this.#single !== null) return this.#single.write(data, isCopy);
    this.#content.set(data, this.#length);
    this.#length += data.length;
  }

  async publish(): Promise<void> {
    const { entries, root, directories, unlock } = this.#options;
    await (this.#single?.commit() ?? this.#writeFiles());
    // Fsync the parents of skipped entries too, because an attempt that crashed may not have.
    const parents = new Set(entries.map((entry) => dirName(resolveEntry(root, entry))));
    try {
      await forEachConcurrently([...parents], fileConcurrency, (path) => directories.sync(path));
      this.#throwIfSyncFailed();
    } catch (error) {
      throw createStorageError(root, "fsync a directory of", error, "unknown");
    }
    unlock();
  }

  async abandon(reason: unknown): Promise<void> {
    await this.#single?.abandon(reason, true);
    this.#options.unlock();
  }

  #writeFiles(): Promise<void> {
    const files = this.#options.entries.filter((entry) => this.#needed.has(entry));
    let end = 0;
    // The calls start in the order of the files, which is that of the content.
    return this.#forEach(files, fileConcurrency, async (entry, path) => {
      const start = end;
      end += entry.size ?? 0;
      const data = this.#content.subarray(start, end);
      const file = await this.#options.create(path, entry, this.#needed.get(entry) ?? 0);
      try {
        await file.write(data, false);
        await file.commit();
      } catch (error) {
        await file.abandon(error, false);
        throw error;
      }
    });
  }

  /** Checks the parents of an entry, and creates the entry if it is a directory. */
  async #prepareDirectories(entry: Entry, checked: Set<string>): Promise<void> {
    const { fileSystem, root } = this.#options;
    let path = root;
    for (const name of entry.path === "" ? [] : entry.path.split("/")) {
      if (!checked.has(path) && !(await fileSystem.stat(path, { followLinks: false })).isDirectory)
        throw createObstacleError(path);
      checked.add(path);
      path += `/${name}`;
    }
    if (entry.size !== null || (await this.#find(path, "isDirectory")) !== null) return;
    // Unlike `makeDirectory()`, this fails if the parent of `root` is missing.
    await fileSystem.stat(dirName(path));
    await fileSystem.makeDirectory(path);
  }

  async #compare(entry: Entry, path: string): Promise<void> {
    const { fileSystem, replace } = this.#options;
    const stats = await this.#find(path, "isFile");
    if (stats === null) this.#needed.set(entry, 0o777);
    else if (stats.size !== entry.size || !(await this.#syncIfEqual(entry, path, stats)))
      this.#needed.set(entry, await checkDestination(fileSystem, path, replace));
  }

  /** Returns null if nothing is at `path`, and throws if it has another type. */
  async #find(path: string, type: "isFile" | "isDirectory"): Promise<FileStats | null> {
    const { fileSystem } = this.#options;
    const stats = await fileSystem.stat(path, { followLinks: false }).catch((error: unknown) => {
      if (getSystemCode(error) === "ENOENT") return null;
      throw error;
    });
    if (stats?.[type] === false) throw createObstacleError(path);
    return stats;
  }

  /** Returns whether the file has the entry's SHA-256, and fsyncs it if so. */
  async #syncIfEqual({ checksum }: Entry, path: string, stats: FileStats): Promise<boolean> {
    const { fileSystem, signal, onWork } = this.#options;
    // Windows can fsync only a writable handle, which a read-only file does not allow.
    const mode = runsOnWindows && (stats.permissions & 0o200) !== 0 ? "readWrite" : "read";
    const file = await fileSystem.open(path, { mode });
    try {
      const hash = createHash("sha256");
      const buffer = Buffer.allocUnsafe(Math.min(stats.size + 1, compareBytes));
      for (let offset = 0; ; offset += buffer.length) {
        const count = await file.read(buffer, offset);
        hash.update(buffer.subarray(0, count));
        if (count < buffer.length) break;
        signal.throwIfAborted();
        onWork();
      }
      if (hash.digest("hex") !== checksum) return false;
      if (!runsOnWindows || mode === "readWrite") await file.sync();
      return true;
    } finally {
      await file.close();
    }
  }

  /** Runs `work` for each entry, and names the entry in errors, also for the sender. */
  #forEach(
    entries: readonly Entry[],
    limit: number,
    work: (entry: Entry, path: string) => Promise<void>,
  ): Promise<void> {
    const { root, signal, onWork } = this.#options;
    return forEachConcurrently(entries, limit, async (entry) => {
      signal.throwIfAborted();
      const path = resolveEntry(root, entry);
      await work(entry, path).catch((cause: unknown) => {
        signal.throwIfAborted();
        const error = cause instanceof LaneError ? cause : createStorageError(path, "save", cause);
        const reason = `${String(error.details.reason)}: '${entry.path}'`;
        throw withDetails(error, { reason, relativePath: entry.path });
      });
      onWork();
    });
  }
}

/** Returns the path of an entry on the receiver. */
export const resolveEntry = (root: string, { path }: Entry): string =>
  path === "" ? root : `${root}/${path}`;

const createObstacleError = (path: string): LaneError =>
  createLocalError(
    "OCTOPII_LANE_EXISTS",
    `${path} is a symbolic link, or has another type than on the sender. Remove it.`,
    "a symbolic link or a file of another type is in its path",
  );
