import type { FileSystem } from "@octopii/interfaces";
import { listDirectory } from "../storage/files.ts";
import { identityFile } from "./identity-file.ts";
import { moveFile } from "./move-file.ts";

/** The number of folders that are kept. */
const maxFolders = 3;
/** Exists while files are being moved into the newest folder. */
const movingMarker = "moving";
/** Exists in a folder once the node has been repaired, so that its files are not the last copy. */
const repairedMarker = "repaired";
/** The folder of a log that the dependency `openLog` opens. All of its files are moved. */
export const customLogFolder = "custom-log";
/** The subdirectories whose files are moved. The log's lock files stay in place. */
const subdirectories = ["log", "snapshots"];
const isDataFile = (name: string): boolean => /\.(wal|mark|snapshot)$/.test(name);
/** The folder of a persistent state machine. It may hold data that a damaged log has lost. */
const stateFolder = "state";
/** Holds the copies of `@octopii/core`'s files. They have checksums, and so are never moved. */
const copiesFolder = "blobs";

interface FolderOfFiles {
  readonly path: string;
  /** Whether a name in the folder is a file. */
  readonly matches: (name: string) => boolean;
}

/**
 * Keeps a node's damaged files in `quarantine/1`, `quarantine/2` and so on, each laid out like a
 * data directory. A durable marker exists while files are being moved, so that a start after a
 * crash completes the move instead of using the remaining files.
 */
export class Quarantine {
  readonly #fileSystem: FileSystem;
  readonly #directory: string;
  readonly #root: string;

  /** @param directory - The data directory. */
  constructor(fileSystem: FileSystem, directory: string) {
    this.#fileSystem = fileSystem;
    this.#directory = directory;
    this.#root = `${directory}/quarantine`;
  }

  /** Whether a crash or an error interrupted {@link moveFiles}. */
  async isInterrupted(): Promise<boolean> {
    return (await this.#list(this.#root)).includes(movingMarker);
  }

  /** Whether the data directory contains a log, a snapshot, copies or an earlier quarantine. */
  async hasFiles(): Promise<boolean> {
    for (const name of subdirectories)
      if ((await this.#list(`${this.#directory}/${name}`)).some(isDataFile)) return true;
    if ((await this.#listTree(this.#directory, customLogFolder)).length > 0) return true;
    return (await this.#listNumbers()).length > 0 || this.hasCopies();
  }

  /** Whether the data directory has held a copy of a replicated file. */
  async hasCopies(): Promise<boolean> {
    const names = await this.#list(`${this.#directory}/${copiesFolder}`);
    return names.some((name) => /^([0-9a-f]{2}|packs)$/.test(name));
  }

  /** Whether `state` in `folder` has files. The empty folders that a move leaves do not count. */
  async hasState(folder: string): Promise<boolean> {
    return (await this.#listTree(folder, stateFolder)).length > 0;
  }

  /** Returns the folders created since the node was last healthy, oldest first. */
  async listUnrepaired(): Promise<string[]> {
    const folders: string[] = [];
    for (const number of await this.#listNumbers()) {
      const folder = `${this.#root}/${number}`;
      if (!(await this.#list(folder)).includes(repairedMarker)) folders.push(folder);
    }
    return folders;
  }

  /** Allows the existing folders to be reused. */
  async markRepaired(): Promise<void> {
    for (const folder of await this.listUnrepaired()) await this.#mark(folder, repairedMarker);
  }

  /**
   * Moves the log, the snapshots and `node.json` into a new folder. The caller must hold the
   * log's lock.
   * @param includesState - Whether to move the state machine's files too. They must be closed.
   * @param writeIdentity - Durably writes a `node.json` that records the data loss.
   * @returns The folder.
   */
  async moveFiles(includesState: boolean, writeIdentity: () => Promise<void>): Promise<string> {
    const fileSystem = this.#fileSystem;
    if (!(await this.isInterrupted())) {
      await this.#createFolder();
      await this.#mark(this.#root, movingMarker);
    }
    // A process that was killed may have created the marker without an fsync. A power failure
    // during the move would then leave some of the files and no marker, so it is synced first.
    await fileSystem.syncDirectory(this.#root);
    const folder = `${this.#root}/${(await this.#listNumbers()).at(-1) ?? 1}`;
    for (const name of subdirectories)
      await this.#move(`${this.#directory}/${name}`, `${folder}/${name}`, isDataFile);
    for (const tree of includesState ? [stateFolder, customLogFolder] : [customLogFolder])
      for (const { path, matches } of await this.#listTree(this.#directory, tree))
        await this.#move(`${this.#directory}/${path}`, `${folder}/${path}`, matches);
    // If a crash followed `writeIdentity`, the data directory already contains the new node.json.
    // Moving that would overwrite the quarantined one, so the file is moved only once.
    if (!(await this.#list(folder)).includes(identityFile))
      await this.#move(this.#directory, folder, (name) => name === identityFile);
    await writeIdentity();
    await fileSystem.remove(`${this.#root}/${movingMarker}`);
    await fileSystem.syncDirectory(this.#root);
    return folder;
  }

  /** Durably creates an empty folder with the highest number. At the limit, reuses an old one. */
  async #createFolder(): Promise<void> {
    const fileSystem = this.#fileSystem;
    const numbers = await this.#listNumbers();
    const folder = `${this.#root}/${(numbers.at(-1) ?? 0) + 1}`;
    if (numbers.length >= maxFolders) {
      // The oldest unrepaired folder may hold the last copy of the data. Newer ones hold only what
      // an unfinished repair had received. A repaired folder is therefore reused first, and
      // otherwise the newest.
      const unrepaired = await this.listUnrepaired();
      const all = numbers.map((number) => `${this.#root}/${number}`);
      const reused = all.find((one) => !unrepaired.includes(one)) ?? (all.at(-1) as string);
      for (const name of subdirectories) await this.#remove(`${reused}/${name}`, isDataFile);
      for (const tree of [stateFolder, customLogFolder])
        for (const { path, matches } of await this.#listTree(reused, tree))
          await this.#remove(`${reused}/${path}`, matches);
      await this.#remove(reused, (name) => name === identityFile || name === repairedMarker);
      await fileSystem.rename(reused, folder);
    }
    for (const name of subdirectories) await fileSystem.makeDirectory(`${folder}/${name}`);
    for (const path of [folder, this.#root, this.#directory]) await fileSystem.syncDirectory(path);
  }

  async #move(from: string, to: string, matches: (name: string) => boolean): Promise<void> {
    for (const path of [from, to]) await this.#fileSystem.makeDirectory(path);
    // A power failure would drop a new folder together with the files that were moved into it,
    // unless its parents are durable.
    const parts = to.slice(this.#root.length).split("/");
    for (let depth = 2; depth < parts.length; depth++)
      await this.#fileSystem.syncDirectory(this.#root + parts.slice(0, depth).join("/"));
    for (const name of (await this.#list(from)).filter(matches))
      await moveFile(this.#fileSystem, { from, to, name, temporary: `${this.#root}/copying` });
    for (const path of [to, from]) await this.#fileSystem.syncDirectory(path);
  }

  async #remove(path: string, matches: (name: string) => boolean): Promise<void> {
    const names = (await this.#list(path)).filter(matches);
    for (const name of names) await this.#fileSystem.remove(`${path}/${name}`);
    if (names.length > 0) await this.#fileSystem.syncDirectory(path);
  }

  async #mark(path: string, name: string): Promise<void> {
    const file = await this.#fileSystem.open(`${path}/${name}`, { mode: "create" });
    await file.close();
    await this.#fileSystem.syncDirectory(path);
  }

  /** Returns the folders at or below `path` that contain files, relative to `base`. */
  async #listTree(base: string, path: string): Promise<FolderOfFiles[]> {
    const folders: FolderOfFiles[] = [];
    const files = new Set<string>();
    for (const name of await this.#list(`${base}/${path}`)) {
      const stats = await this.#fileSystem.stat(`${base}/${path}/${name}`, { followLinks: false });
      if (stats.isDirectory) folders.push(...(await this.#listTree(base, `${path}/${name}`)));
      else files.add(name);
    }
    if (files.size > 0) folders.push({ path, matches: (name) => files.has(name) });
    return folders;
  }

  async #listNumbers(): Promise<number[]> {
    const names = (await this.#list(this.#root)).filter((name) => /^[1-9]\d*$/.test(name));
    return names.map(Number).sort((a, b) => a - b);
  }

  #list(path: string): Promise<string[]> {
    return listDirectory(this.#fileSystem, path);
  }
}
