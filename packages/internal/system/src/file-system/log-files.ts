import type { File, FileSystem, OpenOptions } from "@octopii/interfaces";
import { createSystemError, errnoCode } from "./callbacks.ts";

/**
 * A call of `FileSystem` or `File`. The caller chooses a `handle` for each file that it opens, so
 * that later steps of the same job can refer to the file. `close` is idempotent.
 */
export type LogStep =
  | readonly [name: "open", handle: string, path: string, options: OpenOptions]
  | readonly [name: "write", handle: string, buffers: readonly Uint8Array[], position: number]
  | readonly [name: "truncate", handle: string, size: number]
  | readonly [name: "sync", handle: string]
  | readonly [name: "close", handle: string]
  | readonly [name: "rename", from: string, to: string]
  | readonly [name: "syncDirectory", path: string];

/** The files that a log writes. Unlike those of a `FileJob`, they stay open between jobs. */
export interface LogFiles {
  /**
   * Runs the steps in order, as one job. At the first error, it skips the remaining steps, closes
   * the files that the job opened, and rejects.
   */
  run(steps: readonly LogStep[]): Promise<void>;
  /** A cheaper form of a job with one `write` step. It may throw instead of rejecting. */
  write(handle: string, buffers: readonly Uint8Array[], position: number): Promise<void>;
  /** Stops the thread, if there is one. Close the files first. */
  stop?(): Promise<void>;
}

type LogFileSystem = Pick<FileSystem, "open" | "rename" | "syncDirectory">;

/**
 * Makes one call of a file system per step. A `LogThread` runs this class too, so a crash test on a
 * simulated disk covers the calls that the thread makes.
 */
export class DirectLogFiles implements LogFiles {
  readonly #fileSystem: LogFileSystem;
  readonly #files = new Map<string, File>();
  #lastDirectorySync: Promise<void> = Promise.resolve();

  constructor(fileSystem: LogFileSystem) {
    this.#fileSystem = fileSystem;
  }

  async run(steps: readonly LogStep[]): Promise<void> {
    try {
      for (const step of steps) await this.#runStep(step);
    } catch (error) {
      for (const [name, handle] of steps)
        if (name === "open") await this.#close(handle).catch(() => undefined);
      throw error;
    }
  }

  write(handle: string, buffers: readonly Uint8Array[], position: number): Promise<void> {
    return this.#getFile(handle).write(buffers, position);
  }

  #runStep(step: LogStep): Promise<void> {
    switch (step[0]) {
      case "open":
        return this.#open(step[1], step[2], step[3]);
      case "write":
        return this.write(step[1], step[2], step[3]);
      case "truncate":
        return this.#getFile(step[1]).truncate(step[2]);
      case "sync":
        return this.#getFile(step[1]).sync();
      case "close":
        return this.#close(step[1]);
      case "rename":
        return this.#fileSystem.rename(step[1], step[2]);
      case "syncDirectory":
        return this.#syncDirectory(step[1]);
    }
  }

  /**
   * Serializes the fsyncs of the log's directory. A failed fsync may mark concurrent changes as
   * clean, so a later one could succeed without writing them. After one failure, all later calls
   * therefore fail too.
   */
  #syncDirectory(path: string): Promise<void> {
    const synced = this.#lastDirectorySync.then(() => this.#fileSystem.syncDirectory(path));
    this.#lastDirectorySync = synced.catch((error: unknown) => {
      // Without a descriptor the fsync never ran, so retrying is safe.
      if (errnoCode(error) !== "EMFILE" && errnoCode(error) !== "ENFILE") throw error;
    });
    // The next call reports the failure.
    this.#lastDirectorySync.catch(() => undefined);
    return synced;
  }

  #getFile(handle: string): File {
    const file = this.#files.get(handle);
    if (file === undefined) throw createSystemError("EBADF", `${handle} is closed. Reopen it.`);
    return file;
  }

  async #open(handle: string, path: string, options: OpenOptions): Promise<void> {
    this.#files.set(handle, await this.#fileSystem.open(path, options));
  }

  async #close(handle: string): Promise<void> {
    const file = this.#files.get(handle);
    this.#files.delete(handle);
    await file?.close();
  }
}
