import { crc32 } from "node:zlib";
import { getErrorCode, getParentDirectory, ifMissing } from "@octopii/common";
import { writeFile } from "@octopii/core/internal";
import type { FileStats, FileSystem, Random } from "@octopii/interfaces";
import { maxBatchNames, sliceWithProgress } from "./limit-operations.js";
import type { BackupDestination } from "./types.js";

export interface DirectoryDependencies {
  readonly fileSystem: FileSystem;
  readonly random: Random;
  /** Throws unless `bytes` more may be written to a directory. */
  readonly expectSpace?: (directory: string, bytes: number) => Promise<void>;
}

/** Each slice is a round trip to the thread pool. At 1 Mbit/s, it takes under ten seconds. */
const sliceBytes = 1024 * 1024;

const getHeadName = (number: number): string => `head/${String(number).padStart(16, "0")}`;

/** The checksum tells apart two directories at one path, such as a mount point and its share. */
const getVersion = (number: number, bytes: Uint8Array): string => `${number}-${crc32(bytes)}`;

/**
 * Stores each object as a file, and the head as the file with the highest number in `head/`. Only a
 * write creates the directory.
 *
 * A file system cannot replace a file conditionally, and with a rename, two concurrent writers of
 * the head would both succeed. A writer therefore hard-links its complete file to the next number.
 * That fails if the name exists, so only one of them wins.
 */
export class DirectoryDestination implements BackupDestination {
  readonly #root: string;
  readonly #dependencies: DirectoryDependencies;

  constructor(root: string, dependencies: DirectoryDependencies) {
    this.#root = root;
    this.#dependencies = dependencies;
  }

  async put(
    name: string,
    bytes: Uint8Array,
    _?: AbortSignal,
    onProgress?: () => void,
  ): Promise<void> {
    const path = `${this.#root}/${name}`;
    const folder = getParentDirectory(path) as string;
    await this.#makeDirectory(folder);
    await this.#dependencies.expectSpace?.(folder, bytes.length);
    await writeFile(sliceWithProgress(bytes, onProgress, sliceBytes), path, this.#dependencies);
  }

  async get(name: string, _?: AbortSignal, onProgress?: () => void): Promise<Uint8Array | null> {
    const file = await this.#dependencies.fileSystem
      .open(`${this.#root}/${name}`, { mode: "read", mayHang: true })
      .catch(ifMissing(null));
    if (file === null) return null;
    try {
      const bytes = new Uint8Array(await file.size());
      let length = 0;
      for (const slice of sliceWithProgress(bytes, onProgress, sliceBytes))
        length += await file.read(slice, length);
      return bytes.subarray(0, length);
    } finally {
      await file.close();
    }
  }

  async *list(folder: string, after = ""): AsyncGenerator<string, void, void> {
    for (let last = after; ; ) {
      const names = await this.#readFolder(folder, { after: last, limit: maxBatchNames });
      for (let name of names) {
        if (folder === "" && (await this.#stat(`${this.#root}/${name}`))?.isDirectory) name += "/";
        if (name > last) yield name;
      }
      // An injected file system that ignores the page has returned all names.
      if (names.length !== maxBatchNames || (names[0] as string) <= last) return;
      last = names.at(-1) as string;
    }
  }

  delete(name: string): Promise<void> {
    return this.#dependencies.fileSystem
      .remove(`${this.#root}/${name}`)
      .catch(ifMissing(undefined));
  }

  async getHead(): ReturnType<BackupDestination["getHead"]> {
    const number = findHighest(await this.#readFolder("head"));
    if (number === 0) return null;
    const bytes = await this.get(getHeadName(number));
    // The error causes a retry, which finds the file that has replaced this one.
    if (bytes === null) throw new Error(`${getHeadName(number)} was removed while it was read`);
    return { bytes, version: getVersion(number, bytes) };
  }

  async putHead(bytes: Uint8Array, version: string | null): Promise<string | null> {
    const { fileSystem, random } = this.#dependencies;
    if (((await this.getHead())?.version ?? null) !== version) return null;
    const number = Number.parseInt(version ?? "0", 10) + 1;
    const name = getHeadName(number);
    const temporary = `${name}.${random.uint32()}`;
    try {
      await this.put(temporary, bytes);
      await fileSystem.link(`${this.#root}/${temporary}`, `${this.#root}/${name}`);
    } catch (error) {
      // Another writer has taken the number, or has gone further and removed the temporary file.
      if (["EEXIST", "ENOENT"].includes(String(getErrorCode(error)))) return null;
      throw error;
    } finally {
      await this.delete(temporary);
    }
    await fileSystem.syncDirectory(`${this.#root}/head`);
    // Old heads are deleted, so a slow writer can link a number that others have already used and
    // passed. A higher number then exists, and this write must count as a conflict.
    const names = await this.#readFolder("head");
    if (findHighest(names) !== number) return null;
    // If the newest file were lost, an old head would become current, and a restore would silently
    // end early. Delete the old ones, so that the loss shows as a missing head.
    for (const old of names)
      if (Number.parseInt(old, 10) < number) await this.delete(`head/${old}`);
    return getVersion(number, bytes);
  }

  async #readFolder(folder: string, page?: { after: string; limit: number }): Promise<string[]> {
    const path = `${this.#root}/${folder}`;
    return (await this.#stat(path)) ? this.#dependencies.fileSystem.readDirectory(path, page) : [];
  }

  /**
   * An operation on a hung mount occupies a thread that the node's log may need. `stat` has the
   * option `mayHang` to avoid that, but the directory operations do not, so they call this first.
   */
  #stat(path: string): Promise<FileStats | null> {
    return this.#dependencies.fileSystem.stat(path, { mayHang: true }).catch(ifMissing(null));
  }

  /** Creates a directory and its missing parents durably. */
  async #makeDirectory(path: string): Promise<void> {
    const { fileSystem } = this.#dependencies;
    const parent = getParentDirectory(path);
    if (await this.#stat(path)) return;
    if (parent !== null) await this.#makeDirectory(parent);
    await fileSystem.makeDirectory(path);
    await fileSystem.syncDirectory(parent ?? ".");
  }
}

/** Returns the highest number in a sorted listing of `head/`, or 0 if it has none. */
const findHighest = (names: readonly string[]): number =>
  Number(names.findLast((name) => /^\d{16}$/.test(name)) ?? 0);
