import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readSync,
  statSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { trackFileOperation } from "@octopii/common";
import { rm, rmSync } from "@octopii/system";

/** After this many runs in a row that did not close the database, a start reads all its rows. */
const runsBeforeCheck = 3;
/** After this many such starts in a row that committed nothing, the database is discarded. */
const maxFailedChecks = 2;

// The layout of LMDB's two meta pages on a 64-bit machine.
const meta = { magicAt: 24, pageBytesAt: 48, lastPageAt: 144, bytes: 160, magic: 0xbeefc0de };
const isLayoutKnown = process.arch === "x64" || process.arch === "arm64";

/**
 * The files of an LMDB database. LMDB trusts them, so damage can end the process with SIGBUS or
 * SIGSEGV, at the start or at any later read. The meta pages are therefore checked first, and the
 * runs that did not close the database are counted, which ends a crash loop from any other page.
 * Most such runs were merely killed, so the count first leads to a check, not to a rebuild.
 */
export class StateFolder {
  readonly path: string;
  readonly #dataPath: string;
  /** Has one byte for each run since the database was last closed, or passed a check. */
  readonly #runsPath: string;
  /** Exists from the moment that a run finds damage. */
  readonly #damagedPath: string;

  constructor(path: string) {
    this.path = path;
    this.#dataPath = join(path, "data.mdb");
    this.#runsPath = join(path, "runs");
    this.#damagedPath = join(path, "damaged");
  }

  /** Returns why the database must not be opened, or null. */
  findDamage(): string | null {
    if (!existsSync(this.#dataPath)) return null;
    if (existsSync(this.#damagedPath)) return "the last run found damage";
    if (getSize(this.#runsPath) >= runsBeforeCheck + maxFailedChecks)
      return `the last ${maxFailedChecks} runs ended while they checked it, as they do if damage crashes LMDB`;
    const usedBytes = this.#readUsedBytes();
    if (usedBytes === null) return "a meta page of data.mdb is missing or invalid";
    return getSize(this.#dataPath) < usedBytes ? "data.mdb is truncated" : null;
  }

  /** Whether damage may have ended the last runs. Call it before {@link recordOpening}. */
  isCheckDue(): boolean {
    return getSize(this.#runsPath) >= runsBeforeCheck;
  }

  /** Call it when this run has read all rows and committed a write. */
  recordCheckPassed(): void {
    truncateSync(this.#runsPath, 1);
  }

  /** Call it before LMDB reads the files. The count need not survive a power loss. */
  recordOpening(): void {
    mkdirSync(this.path, { recursive: true });
    writeFileSync(this.#runsPath, ".", { flag: "a", mode: 0o600 });
  }

  recordClosed(): void {
    // LMDB does not write last pages that are free, which would look like a truncation.
    const usedBytes = existsSync(this.#dataPath) ? (this.#readUsedBytes() ?? 0) : 0;
    if (getSize(this.#dataPath) < usedBytes) truncateSync(this.#dataPath, usedBytes);
    rmSync(this.#runsPath, { force: true });
  }

  recordDamage(): void {
    try {
      writeFileSync(this.#damagedPath, "", { mode: 0o600 });
    } catch {
      // The next run finds the same damage again.
    }
  }

  /** Deletes the database, which must be closed. */
  async discard(): Promise<void> {
    for (const path of [
      this.#dataPath,
      join(this.path, "lock.mdb"),
      this.#runsPath,
      this.#damagedPath,
    ])
      await trackFileOperation(() => rm(path, { force: true }));
  }

  /** Returns the end of the last page that a meta page refers to; null if one is invalid. */
  #readUsedBytes(): number | null {
    if (!isLayoutKnown) return 0;
    const file = openSync(this.#dataPath, "r");
    const readMeta = (position: number): { pageBytes: number; pages: number } | null => {
      const page = Buffer.alloc(meta.bytes);
      readSync(file, page, 0, meta.bytes, position);
      const pageBytes = page.readUInt32LE(meta.pageBytesAt);
      if (page.readUInt32LE(meta.magicAt) !== meta.magic || pageBytes < meta.bytes) return null;
      return { pageBytes, pages: Number(page.readBigUInt64LE(meta.lastPageAt)) + 1 };
    };
    try {
      const first = readMeta(0);
      const second = first && readMeta(first.pageBytes);
      if (first === null || second?.pageBytes !== first.pageBytes) return null;
      return Math.max(first.pages, second.pages) * first.pageBytes;
    } finally {
      closeSync(file);
    }
  }
}

const getSize = (path: string): number => statSync(path, { throwIfNoEntry: false })?.size ?? 0;
