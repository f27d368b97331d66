import type { FileSystem } from "@octopii/interfaces";
import { copyBytes, readBytes, writeAndSync } from "../files.js";
import { replaceFile } from "../write/atomic-file.js";
import { decodeJournal, encodeJournal, type RepairJournal } from "./repair-journal.js";

const journalName = "repair.json";
const directoryName = /^repair-backup-(\d+)$/;

/** A subdirectory of the log with the original files and the journal of a repair. */
export class Backup {
  readonly #fileSystem: FileSystem;
  readonly #log: string;
  readonly #kept = new Set<string>();
  #directory: string | null = null;
  /**
   * The backup directory of an interrupted repair. Its copies are not reused, because the log may
   * have changed since.
   */
  #interrupted: string | null = null;

  constructor(fileSystem: FileSystem, log: string) {
    this.#fileSystem = fileSystem;
    this.#log = log;
  }

  /** The backup directory, or null if there is none yet. */
  get directory(): string | null {
    return this.#directory ?? this.#interrupted;
  }

  /**
   * Returns the newest journal if its repair was interrupted, otherwise null. A backup without a
   * journal belongs to a repair that had not changed anything.
   */
  async resume(): Promise<RepairJournal | null> {
    for (const directory of await this.#directories()) {
      if (!(await this.#fileSystem.readDirectory(directory)).includes(journalName)) continue;
      const stored = decodeJournal(await this.#read(`${directory}/${journalName}`));
      if (stored === null || stored.isFinished) return null;
      this.#interrupted = directory;
      return stored.journal;
    }
    return null;
  }

  /** Writes the journal durably. Call it before each change, and once at the end. */
  async writeJournal(journal: RepairJournal, isFinished: boolean): Promise<void> {
    // Files that are removed next must go to a directory in which a later repair finds a journal.
    if (!isFinished) this.#directory ??= await this.#make();
    const { directory } = this;
    if (directory === null) return;
    await replaceFile(
      this.#fileSystem,
      directory,
      journalName,
      encodeJournal({ journal, isFinished }),
    );
  }

  /** Durably copies the files that are not in the backup yet. */
  async copyFiles(names: readonly string[]): Promise<void> {
    this.#directory ??= await this.#make();
    for (const name of names) {
      if (this.#kept.has(name)) continue;
      await this.#copy(`${this.#log}/${name}`, `${this.#directory}/${name}`);
      this.#kept.add(name);
    }
    await this.#fileSystem.syncDirectory(this.#directory);
  }

  /**
   * Removes a file from the log. If it has no copy yet, moves it into the backup, which needs no
   * extra space. Write the journal first.
   */
  async moveFile(name: string): Promise<void> {
    const path = `${this.#log}/${name}`;
    if (this.#directory === null || this.#kept.has(name)) await this.#fileSystem.remove(path);
    else {
      await this.#fileSystem.rename(path, `${this.#directory}/${name}`);
      await this.#fileSystem.syncDirectory(this.#directory);
    }
    await this.#fileSystem.syncDirectory(this.#log);
  }

  /** Lists the backup directories, newest first. */
  async #directories(): Promise<string[]> {
    const names = await this.#fileSystem.readDirectory(this.#log);
    const numbers = names.flatMap((name) => directoryName.exec(name)?.[1] ?? []).map(Number);
    return numbers.sort((a, b) => b - a).map((number) => this.#path(number));
  }

  #path(number: number): string {
    return `${this.#log}/repair-backup-${number}`;
  }

  async #read(path: string): Promise<Uint8Array> {
    const file = await this.#fileSystem.open(path, { mode: "read" });
    try {
      return await readBytes(file, await file.size(), 0, path);
    } finally {
      await file.close();
    }
  }

  /**
   * Creates a backup directory, or empties and reuses that of a repair that failed before changing
   * anything. That repair may have run out of space because of its own copies.
   */
  async #make(): Promise<string> {
    const [newest] = await this.#directories();
    const names = newest === undefined ? [] : await this.#fileSystem.readDirectory(newest);
    if (newest !== undefined && !names.includes(journalName)) {
      for (const name of names) await this.#fileSystem.remove(`${newest}/${name}`);
      return newest;
    }
    const number =
      newest === undefined
        ? 1
        : Number(directoryName.exec(newest.slice(this.#log.length + 1))?.[1]) + 1;
    const directory = this.#path(number);
    await this.#fileSystem.makeDirectory(directory);
    await this.#fileSystem.syncDirectory(this.#log);
    return directory;
  }

  async #copy(from: string, to: string): Promise<void> {
    const source = await this.#fileSystem.open(from, { mode: "read" });
    try {
      await writeAndSync(this.#fileSystem, to, "create", async (target) =>
        copyBytes(source, target, from, 0, await source.size()),
      );
    } finally {
      await source.close();
    }
  }
}
