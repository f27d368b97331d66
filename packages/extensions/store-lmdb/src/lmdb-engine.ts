import { getErrorCode, getErrorMessage } from "@octopii/common";
import { type Engine, StoreError } from "@octopii/store";
import { RowFile } from "./io/row-file.ts";
import { StateFolder } from "./io/state-folder.ts";
import { createWriteBuffer, overlay } from "./write-buffer.ts";

type Persistence = NonNullable<Engine["persistence"]>;
type Logger = Parameters<Persistence["open"]>[1];

/**
 * Creates an engine that keeps its rows in LMDB, in the folder `state` of the node's data
 * directory. Each node needs its own. The node rebuilds a damaged database. Any other storage error
 * has the code `OCTOPII_INTERNAL`, and fails the start or stops the node.
 *
 * Some damage crashes the process up to five times before the rebuild. The file shrinks only when
 * the node loads a snapshot. Load only one copy of the package `lmdb` in a process.
 */
export function lmdbEngine(): Engine & AsyncDisposable {
  return new LmdbEngine();
}

class LmdbEngine implements Engine {
  readonly persistence: Persistence = {
    open: (directory, logger) => this.#open(directory, logger),
    persist: (checkpoint) => this.#persist(checkpoint),
    close: () => this.close(),
  };
  #folder = new StateFolder("");
  /** Nothing more is written to a damaged file. The next restore or start replaces it. */
  #isDamaged = false;
  /** All rows have been read. The check ends with a commit, which uses other pages too. */
  #isChecking = false;
  #file: RowFile | null = null;
  #closeCount = 0;
  #buffer = createWriteBuffer();
  /** The writes of the running commit. They stay readable here until LMDB can read them. */
  #committing = createWriteBuffer();

  get(key: string): Uint8Array | undefined {
    const { reader } = this.#getFile();
    const value = this.#findWrite(key);
    return value === undefined ? reader.get(key) : (value ?? undefined);
  }

  peek(key: string): Uint8Array | undefined {
    const { reader } = this.#getFile();
    const value = this.#findWrite(key);
    return value === undefined ? reader.peek?.(key) : (value ?? undefined);
  }

  range(from: string, to: string, reverse: boolean): Iterable<[string, Uint8Array]> {
    const stored = this.#getFile().reader.range(from, to, reverse);
    const committed = overlay(this.#committing, stored, from, to, reverse);
    return overlay(this.#buffer, committed, from, to, reverse);
  }

  put(key: string, value: Uint8Array): void {
    this.#buffer.set(key, value);
  }

  delete(key: string): void {
    this.#buffer.set(key, null);
  }

  /** Starts a new file, because LMDB never shrinks one that has held two copies of the rows. */
  async restore(rows: AsyncIterable<[string, Uint8Array][]>): Promise<void> {
    this.#getFile();
    const closing = this.close();
    const closeCount = this.#closeCount;
    await closing;
    await this.#folder.discard();
    // A close in between found no file to close, so none may be opened now.
    if (this.#closeCount !== closeCount) this.#getFile();
    try {
      await this.#openFile().fill(rows);
    } catch (error) {
      if (isDamage(error)) this.#recordDamage();
      throw error;
    }
  }

  async close(): Promise<void> {
    const file = this.#file;
    this.#closeCount++;
    this.#file = null;
    this.#buffer = createWriteBuffer();
    this.#committing = createWriteBuffer();
    if (file === null) return;
    await file.close();
    this.#folder.recordClosed();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #open(directory: string, logger: Logger): Promise<Uint8Array | null> {
    if (this.#file !== null) {
      const message = `This engine is already open in ${this.#folder.path}. Call lmdbEngine() once for each node.`;
      throw new StoreError("OCTOPII_INTERNAL", message);
    }
    this.#folder = new StateFolder(directory);
    this.#isDamaged = false;
    try {
      let damage = this.#folder.findDamage();
      try {
        if (damage === null) return await this.#openAndCheck(logger);
      } catch (error) {
        await this.close();
        if (!this.#isDamaged && !isDamage(error)) throw error;
        damage = getErrorMessage(error);
      }
      logger?.error(
        { directory, damage },
        "Discarded the LMDB database; rebuilding it from the snapshot and the log",
      );
      await this.#folder.discard();
      return this.#openFile().checkpoint;
    } catch (error) {
      throw this.#wrapError("open", error);
    }
  }

  async #openAndCheck(logger: Logger): Promise<Uint8Array | null> {
    const isCheckDue = this.#folder.isCheckDue();
    const file = this.#openFile();
    if (isCheckDue) {
      logger?.info({ directory: this.#folder.path }, "Checking the LMDB database after crashes");
      await file.checkRows();
      this.#isChecking = true;
    }
    return file.checkpoint;
  }

  #openFile(): RowFile {
    this.#isDamaged = false;
    this.#isChecking = false;
    this.#folder.recordOpening();
    this.#file = new RowFile(this.#folder.path, () => this.#recordDamage());
    return this.#file;
  }

  #recordDamage(): void {
    this.#isDamaged = true;
    this.#folder.recordDamage();
  }

  async #persist(checkpoint: Uint8Array): Promise<void> {
    const file = this.#getFile();
    if (this.#isDamaged) return;
    this.#committing = this.#buffer;
    this.#buffer = createWriteBuffer();
    await file.commit(this.#committing.entries(), checkpoint).catch((error: unknown) => {
      if (isDamage(error)) this.#recordDamage();
      throw this.#wrapError("write to", error);
    });
    this.#committing = createWriteBuffer();
    if (!this.#isChecking) return;
    this.#isChecking = false;
    this.#folder.recordCheckPassed();
  }

  /** Returns the latest value that LMDB cannot read yet, or null if that is a deletion. */
  #findWrite(key: string): Uint8Array | null | undefined {
    const value = this.#buffer.get(key);
    return value === undefined ? this.#committing.get(key) : value;
  }

  #getFile(): RowFile {
    if (this.#file !== null) return this.#file;
    const message = "The LMDB engine is not open. Use the store while its node is running.";
    throw new StoreError("OCTOPII_INTERNAL", message);
  }

  #wrapError(action: string, cause: unknown): StoreError {
    const message = `Cannot ${action} the LMDB database in ${this.#folder.path}: ${getErrorMessage(cause)}. Check the free space and permissions, and restart the node.`;
    return new StoreError("OCTOPII_INTERNAL", message, { cause });
  }
}

/** The return codes of lmdb.h for an invalid page or file. The library does not export them. */
const damageCodes: ReadonlySet<unknown> = new Set([
  -30797, // MDB_PAGE_NOTFOUND
  -30796, // MDB_CORRUPTED
  -30794, // MDB_VERSION_MISMATCH
  -30793, // MDB_INVALID
  -30787, // MDB_CURSOR_FULL
  -30784, // MDB_INCOMPATIBLE
  -30782, // MDB_BAD_TXN
  -30779, // MDB_PROBLEM
]);

/** Whether LMDB has reported damage, as opposed to a failed system call. */
const isDamage = (error: unknown): boolean => damageCodes.has(getErrorCode(error));
