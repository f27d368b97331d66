import { closeSync, fstatSync, openSync, type Stats, statSync } from "node:fs";

function createStaleError(path: string, change: string): NodeJS.ErrnoException {
  return Object.assign(new Error(`ESTALE: ${path} was ${change} while in use`), { code: "ESTALE" });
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

  close(): void {
    closeSync(this.#descriptor);
  }
}
