import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  type Stats,
  statSync,
} from "node:fs";
import { dirname } from "node:path";
import { createSystemError, errnoCode } from "./callbacks.ts";

/** File timestamps advance in steps of up to 10 ms, so a recent one may hide a second change. */
const timestampStepMs = 20;
/** The same margin for a file system that stores whole seconds, or every second one. */
const coarseTimestampStepMs = 2_020;
/**
 * The files themselves are checked at least this often, in case the file system does not update a
 * directory's timestamp. It also ensures that the byte which a check reads was written recently,
 * so that the read is served from the page cache.
 */
const maxUncheckedMs = 1_000;

const lastByte = new Uint8Array(1);

/** The file that the lock's owner appends to. */
interface AppendedFile {
  readonly path: string;
  readonly directory: string;
  readonly stats: Stats;
  /** Null if the file could not be opened. Each check then calls stat() on it. */
  readonly descriptor: number | null;
}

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

/** Throws if a required file is missing. Returns false if the directory could not be listed. */
function verifyNames(directory: string, required: Iterable<string>): boolean {
  let names: Set<string>;
  try {
    names = new Set(readdirSync(directory));
  } catch (error) {
    // Running out of descriptors says nothing about the files. The next call checks again.
    if (errnoCode(error) === "EMFILE" || errnoCode(error) === "ENFILE") return false;
    throw error;
  }
  for (const name of required)
    if (!names.has(name)) throw createStaleError(`${directory}/${name}`, "removed or moved");
  return true;
}

/**
 * Implements `FileLock.verify()`. The calls are synchronous because a cached stat() costs far less
 * than a round trip to the thread pool.
 *
 * Removing, renaming or replacing a file changes its directory's timestamp, so one stat() of the
 * directory covers all files. A read of the last byte detects truncation. A stat() of the appended
 * file would make Linux store a new timestamp in the next write, which slows that write.
 */
export class OwnershipCheck {
  /** Keeps the lock file open, so that a replacement cannot reuse its inode number. */
  readonly #descriptor: number;
  readonly #lock: Stats;
  #file: AppendedFile | null = null;
  /** The directory's latest state, and when it was first seen. */
  #directory: Stats | null = null;
  #seenAtMs = 0;
  /** Whether all files were in place at a time after which any change alters the timestamp. */
  #isSettled = false;
  #checkedAtMs = 0;

  constructor(lockPath: string) {
    this.#descriptor = openSync(lockPath, "r");
    this.#lock = fstatSync(this.#descriptor);
  }

  verify(
    lockPath: string,
    path: string,
    minBytes: number,
    listRequired?: () => Iterable<string>,
  ): void {
    const file = this.#file?.path === path ? this.#file : this.#openFile(path);
    const found = statSameFile(file.directory, undefined);
    const now = performance.now();
    const known = this.#directory;
    if (found.ctimeMs !== known?.ctimeMs || found.ino !== known.ino || found.dev !== known.dev) {
      this.#directory = found;
      this.#seenAtMs = now;
      this.#isSettled = false;
    } else if (
      this.#isSettled &&
      now - this.#checkedAtMs < maxUncheckedMs &&
      file.descriptor !== null &&
      readSync(file.descriptor, lastByte, 0, 1, Math.max(0, minBytes - 1)) === 1
    )
      return;
    statSameFile(lockPath, this.#lock);
    if (statSameFile(path, file.stats).size < minBytes) throw createStaleError(path, "truncated");
    this.#checkedAtMs = now;
    if (this.#isSettled || !verifyNames(file.directory, listRequired?.() ?? [])) return;
    const stepMs = found.ctimeMs % 1_000 === 0 ? coarseTimestampStepMs : timestampStepMs;
    this.#isSettled = now - this.#seenAtMs > stepMs;
  }

  #openFile(path: string): AppendedFile {
    const stats = statSameFile(path, undefined);
    this.#closeFile();
    let descriptor: number | null = null;
    try {
      // Without O_NOATIME, each read after a write would update the inode.
      descriptor = openSync(path, constants.O_RDONLY | (constants.O_NOATIME ?? 0));
    } catch {
      // The process is out of descriptors, or does not own the file as O_NOATIME requires.
    }
    this.#directory = null;
    this.#file = { path, directory: dirname(path), stats, descriptor };
    return this.#file;
  }

  #closeFile(): void {
    const descriptor = this.#file?.descriptor ?? null;
    this.#file = null;
    if (descriptor !== null) closeSync(descriptor);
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
    this.#closeFile();
  }
}
