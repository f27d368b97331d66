import type { File, FileSystem } from "@octopii/interfaces";
import { temporarySuffix } from "../format/format.js";
import { readExactly } from "../recovery/read-exactly.js";
import { DirectorySyncer } from "../write/directory-syncer.js";
import { removeIfThere, writeWholeFile } from "../write/whole-file.js";
import { decodeAccount, encodeAccount, type RepairJournal } from "./repair-journal.js";

const copyChunkBytes = 1024 * 1024;
const accountName = "repair.json";
const directoryName = /^repair-backup-(\d+)$/;

/** Files as they were before a repair, in a directory beside them, with an account of what it does. */
export class Backup {
  readonly #fileSystem: FileSystem;
  readonly #log: string;
  readonly #kept = new Set<string>();
  #directory: string | null = null;
  /** That of a repair that was interrupted. Its copies stay as they are: the files may have gone on since. */
  #interrupted: string | null = null;

  constructor(fileSystem: FileSystem, log: string) {
    this.#fileSystem = fileSystem;
    this.#log = log;
  }

  /** Where they are; null while there are none. */
  get directory(): string | null {
    return this.#directory ?? this.#interrupted;
  }

  /**
   * Takes over what the newest account tells of a repair that was interrupted. @returns it; null if there is none. A backup without an account is of a
   * repair that had changed nothing yet.
   */
  async resume(): Promise<RepairJournal | null> {
    for (const directory of await this.#directories()) {
      if (!(await this.#fileSystem.readDirectory(directory)).includes(accountName)) continue;
      const noted = decodeAccount(await this.#read(`${directory}/${accountName}`));
      if (noted === null || noted.isFinished) return null;
      this.#interrupted = directory;
      return noted.account;
    }
    return null;
  }

  /** Notes what is about to be done: it is on stable storage when this resolves. To be called before each change, and at the end. */
  async note(account: RepairJournal, isFinished: boolean): Promise<void> {
    // What is removed next must not go where a later repair sees no account.
    if (!isFinished) this.#directory ??= await this.#make();
    const { directory } = this;
    if (directory === null) return;
    const path = `${directory}/${accountName}`;
    await removeIfThere(this.#fileSystem, path + temporarySuffix);
    await writeWholeFile(
      this.#fileSystem,
      new DirectorySyncer(this.#fileSystem, directory),
      path,
      [encodeAccount({ account, isFinished })],
    );
  }

  /** Copies files that are not copied yet; they are on stable storage when this resolves. */
  async keep(names: readonly string[]): Promise<void> {
    this.#directory ??= await this.#make();
    for (const name of names) {
      if (this.#kept.has(name)) continue;
      await this.#copy(`${this.#log}/${name}`, `${this.#directory}/${name}`);
      this.#kept.add(name);
    }
    await this.#fileSystem.syncDirectory(this.#directory);
  }

  /** Removes a file from the log. Without a copy it goes into the backup itself, which takes no room. To be noted before. */
  async take(name: string): Promise<void> {
    const path = `${this.#log}/${name}`;
    if (this.#directory === null || this.#kept.has(name)) await this.#fileSystem.remove(path);
    else {
      await this.#fileSystem.rename(path, `${this.#directory}/${name}`);
      await this.#fileSystem.syncDirectory(this.#directory);
    }
    await this.#fileSystem.syncDirectory(this.#log);
  }

  /** Those of all repairs, newest first. */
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
      const bytes = new Uint8Array(await file.size());
      await readExactly(file, bytes, 0, path);
      return bytes;
    } finally {
      await file.close();
    }
  }

  /** A new directory, or that of a repair that failed before it changed anything, which may be for want of the very room that its copies take. */
  async #make(): Promise<string> {
    const [newest] = await this.#directories();
    const names = newest === undefined ? [] : await this.#fileSystem.readDirectory(newest);
    if (newest !== undefined && !names.includes(accountName)) {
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
      const target = await this.#fileSystem.open(to, { mode: "create" });
      try {
        await copyBytes(source, target, from, await source.size());
        await target.sync();
      } finally {
        await target.close();
      }
    } finally {
      await source.close();
    }
  }
}

/** Copies the first `size` bytes of a file. @param path - of `source`. */
export async function copyBytes(
  source: File,
  target: File,
  path: string,
  size: number,
): Promise<void> {
  const buffer = new Uint8Array(Math.min(size, copyChunkBytes));
  for (let at = 0; at < size; at += buffer.length) {
    const part = buffer.subarray(0, Math.min(buffer.length, size - at));
    await readExactly(source, part, at, path);
    await target.write([part], at);
  }
}
