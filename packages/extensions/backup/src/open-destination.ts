import { getParentDirectory, ifMissing } from "@octopii/common";
import { writeFile } from "@octopii/core/embedding";
import type { FileSystem, Random } from "@octopii/interfaces";
import { type BackupKeys, withEncryption } from "./io/encryption.js";
import { openS3Destination } from "./io/s3-destination.js";
import type { BackupDestination, BackupSource } from "./types.js";

interface DestinationDependencies {
  readonly fileSystem: FileSystem;
  readonly random: Random;
  /** Throws unless `bytes` more may be written to a directory. */
  readonly expectSpace?: (directory: string, bytes: number) => Promise<void>;
}

/** A source whose path may mean nothing to the user, such as a temporary copy. */
export interface LabelledSource extends BackupSource {
  /** Names the source in error messages. Default: its path or URL. */
  readonly label?: string | undefined;
}

/** Names a destination in a message, without the parts of a URL that might hold a secret. */
export const describeDestination = ({ destination, label }: LabelledSource): string =>
  label ??
  (typeof destination === "string"
    ? destination.replace(/^(s3:\/\/)(?:.*@)?([^?]*).*/s, "$1$2")
    : "the destination");

/**
 * Returns the storage that a source names. Does not access it yet.
 * @throws {CoreError} `CONFIGURATION_INVALID` for an invalid URL or key, or a missing package.
 */
export async function openDestination(
  source: BackupSource & BackupKeys,
  dependencies: DestinationDependencies,
): Promise<BackupDestination> {
  const { destination } = source;
  if (typeof destination !== "string") return withEncryption(destination, source);
  const storage = destination.startsWith("s3://")
    ? await openS3Destination(destination)
    : new DirectoryDestination(destination, dependencies);
  return withEncryption(storage, source);
}

/** Stores each object as a file. Only `put` creates the directory. */
class DirectoryDestination implements BackupDestination {
  readonly #root: string;
  readonly #dependencies: DestinationDependencies;

  constructor(root: string, dependencies: DestinationDependencies) {
    this.#root = root;
    this.#dependencies = dependencies;
  }

  async put(name: string, bytes: Uint8Array): Promise<void> {
    const path = `${this.#root}/${name}`;
    const folder = getParentDirectory(path) as string;
    await this.#makeDirectory(folder);
    await this.#dependencies.expectSpace?.(folder, bytes.length);
    await writeFile([bytes], path, this.#dependencies);
  }

  async get(name: string): Promise<Uint8Array | null> {
    const file = await this.#dependencies.fileSystem
      .open(`${this.#root}/${name}`, { mode: "read", mayHang: true })
      .catch(ifMissing(null));
    if (file === null) return null;
    try {
      const bytes = new Uint8Array(await file.size());
      return bytes.subarray(0, await file.read(bytes, 0));
    } finally {
      await file.close();
    }
  }

  async *list(folder: string, after = ""): AsyncGenerator<string, void, void> {
    const path = `${this.#root}/${folder}`;
    if (!(await this.#exists(path))) return;
    for (const name of await this.#dependencies.fileSystem.readDirectory(path))
      if (name > after) yield name;
  }

  delete(name: string): Promise<void> {
    return this.#dependencies.fileSystem
      .remove(`${this.#root}/${name}`)
      .catch(ifMissing(undefined));
  }

  /** Comes first, because only `stat` can wait for a hung mount without blocking the node's log. */
  async #exists(path: string): Promise<boolean> {
    const { fileSystem } = this.#dependencies;
    return (await fileSystem.stat(path, { mayHang: true }).catch(ifMissing(null))) !== null;
  }

  /** Creates a directory and its missing parents durably. */
  async #makeDirectory(path: string): Promise<void> {
    const { fileSystem } = this.#dependencies;
    const parent = getParentDirectory(path);
    if (await this.#exists(path)) return;
    if (parent !== null) await this.#makeDirectory(parent);
    await fileSystem.makeDirectory(path);
    await fileSystem.syncDirectory(parent ?? ".");
  }
}
