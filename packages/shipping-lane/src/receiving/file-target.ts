import type { File, FileSystem, Logger } from "@octopii/interfaces";
import { LaneError, type LaneErrorCode } from "../errors.js";
import { systemCode } from "../facts.js";
import { directoryOf } from "../name.js";
import type { Basis } from "./basis.js";
import type { DirectoryFlushes } from "./directory-flushes.js";
import type { Partials } from "./partials.js";
import { storageFailed } from "./storage-failed.js";
import type { Target } from "./target.js";

/** So much is written between two flushes: the last one, for which the sender waits, is then short. */
const maxUnsyncedBytes = 8 * 1024 * 1024;
/** Ends that say nothing against what has come, and that nobody chose for this transfer: its sender is likely to try again. */
const interruptions: readonly LaneErrorCode[] = [
  "OCTOPII_LANE_DISCONNECTED",
  "OCTOPII_LANE_TIMEOUT",
  "OCTOPII_LANE_CLOSED",
];

/** What a {@link FileTarget} works with. */
export interface FileTargetParts {
  readonly file: File;
  /** Where the file is until it is published. */
  readonly temporary: string;
  readonly path: string;
  /** What it is kept under if it is interrupted. */
  readonly key: string;
  readonly basis: Basis | null;
  readonly partials: Partials;
  readonly fileSystem: FileSystem;
  readonly directories: DirectoryFlushes;
  readonly logger: Logger;
  /** Throws if something is at `path`; null if it may be replaced. */
  readonly expectFree: (() => Promise<void>) | null;
  /** Called at the end. */
  readonly over: () => void;
}

/** A file that is written under a temporary name, and gets its own when it is complete and on stable storage. */
export class FileTarget implements Target {
  readonly #parts: FileTargetParts;
  #position = 0;
  #unsynced = 0;
  #isOver = false;
  /** A handle must not be closed while it is written. */
  #last: Promise<unknown> = Promise.resolve();

  constructor(parts: FileTargetParts) {
    this.#parts = parts;
  }

  get basis(): Basis | null {
    return this.#parts.basis;
  }

  write(data: Uint8Array, isCopy: boolean): Promise<void> {
    return this.#do("could not be written", async () => {
      const { file, basis, directories, temporary } = this.#parts;
      await file.write([data], this.#position);
      this.#position += data.length;
      this.#unsynced += data.length;
      // This file now has what the basis lacks. Were a longer, outdated basis kept in its place, short attempts would never get further.
      if (!isCopy) await basis?.remove();
      // Gives its room on the disk back.
      if (basis !== null && this.#position >= basis.size) await basis.close();
      if (this.#unsynced < maxUnsyncedBytes) return;
      await file.sync();
      // Once: without its name, what was flushed is of no use after a power failure.
      if (this.#unsynced === this.#position) await directories.flush(directoryOf(temporary));
      this.#unsynced = 0;
    });
  }

  async publish(): Promise<void> {
    const { file, fileSystem, directories, temporary, path, basis, partials, expectFree, over } =
      this.#parts;
    await this.#do("could not be flushed", async () => {
      await file.sync();
      await file.close();
    });
    await basis?.close();
    await basis?.remove();
    // Nothing but a program that does not know of us can have come there meanwhile.
    await expectFree?.();
    const expectNoFailedFlush = directories.watch();
    await this.#do("could not be given its name", () => fileSystem.rename(temporary, path));
    this.#isOver = true;
    partials.release(temporary);
    over();
    try {
      await directories.flush(directoryOf(path));
      expectNoFailedFlush();
    } catch (error) {
      // It is whole and has its name; whether the name survives a crash is not known.
      throw storageFailed(path, "has its name, which could not be flushed", error, "unknown");
    }
  }

  async abandon(reason: unknown): Promise<void> {
    if (this.#isOver) return;
    this.#isOver = true;
    const { file, temporary, key, basis, partials, logger, over } = this.#parts;
    await this.#last;
    try {
      await file.close();
    } catch (error) {
      logger.warn({ path: temporary, error }, "An unfinished file could not be closed.");
    }
    await basis?.close();
    if (reason instanceof LaneError && interruptions.includes(reason.code))
      await partials.keep(temporary, key);
    else await this.#remove(reason);
    over();
  }

  async #remove(reason: unknown): Promise<void> {
    const { temporary, basis, partials } = this.#parts;
    await partials.remove(temporary);
    await basis?.remove();
    // What is kept in case it is wanted must not stand in the way of what is wanted now.
    const isFull = reason instanceof LaneError && systemCode(reason.cause ?? {}) === "ENOSPC";
    if (isFull) await partials.clear(directoryOf(temporary)).catch(() => undefined);
  }

  async #do(what: string, operation: () => Promise<void>): Promise<void> {
    const work = operation();
    this.#last = work.catch(() => undefined);
    try {
      await work;
    } catch (error) {
      throw error instanceof LaneError ? error : storageFailed(this.#parts.path, what, error);
    }
  }
}
