import {
  closeSync,
  fstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  type Stats,
  statSync,
} from "node:fs";
import { createSystemError, errnoCode } from "./callbacks.js";

/** File timestamps advance in steps of up to 10 ms, so a recent one may hide a second change. */
const timestampStepMs = 20;

function createStaleError(path: string, change: string): NodeJS.ErrnoException {
  return createSystemError("ESTALE", `${path} was ${change} while in use`);
}

function statSameFile(path: string, expected: Stats | undefined): Stats {
  const found = statSync(path, { throwIfNoEntry: false });
  if (found === undefined) throw createStaleError(path, "removed or moved");
  if (expected !== undefined && (found.ino !== expected.ino || found.dev !== expected.dev))
    throw createStaleError(path, "replaced");
  return found;
}

/**
 * Implements `FileLock.verify()`. The calls are synchronous because a cached stat() costs far less
 * than a round trip to the thread pool.
 */
export class OwnershipCheck {
  /** Keeps the lock file open, so that a replacement cannot reuse its inode number. */
  readonly #descriptor: number;
  readonly #lock: Stats;
  #file: { readonly path: string; readonly stats: Stats } | null = null;
  /** The modification time of the directory when it last had all required files. */
  #listedAtMs: number | null = null;

  constructor(lockPath: string) {
    this.#descriptor = openSync(lockPath, "r");
    this.#lock = fstatSync(this.#descriptor);
  }

  verify(lockPath: string, path: string, minBytes: number): void {
    statSameFile(lockPath, this.#lock);
    const stats = statSameFile(path, this.#file?.path === path ? this.#file.stats : undefined);
    if (stats.size < minBytes) throw createStaleError(path, "truncated");
    this.#file = { path, stats };
  }

  /** Lists the directory only if it has changed, so that the usual cost is one stat(). */
  verifyNames(directory: string, listRequired: () => Iterable<string>): void {
    const { mtimeMs } = statSameFile(directory, undefined);
    if (mtimeMs === this.#listedAtMs) return;
    const isRecent = Math.abs(Date.now() - mtimeMs) < timestampStepMs;
    let names: Set<string>;
    try {
      names = new Set(readdirSync(directory));
    } catch (error) {
      // Running out of descriptors says nothing about the files. The next call checks again.
      if (errnoCode(error) === "EMFILE" || errnoCode(error) === "ENFILE") return;
      throw error;
    }
    for (const name of listRequired())
      if (!names.has(name)) throw createStaleError(`${directory}/${name}`, "removed or moved");
    this.#listedAtMs = isRecent ? null : mtimeMs;
  }

  /**
   * Returns the current path of the lock file, or null if it was removed or there is no `/proc`.
   */
  findLockPath(): string | null {
    try {
      const path = readlinkSync(`/proc/self/fd/${this.#descriptor}`);
      return statSync(path).ino === this.#lock.ino ? path : null;
    } catch {
      return null;
    }
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
