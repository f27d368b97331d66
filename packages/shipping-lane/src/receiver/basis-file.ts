import type { File } from "@octopii/interfaces";
import type { ResolvedDependencies } from "../dependencies.ts";
import { createStorageError } from "../errors.ts";
import type { PartialFile, PartialFileStore } from "./partial-file-store.ts";

/**
 * A partial file from which a resumed transfer copies matching chunks, like rsync's "basis file".
 *
 * It is never appended to, because that would publish bytes that this transfer did not write. After
 * a failed fsync they may exist only in the page cache, and a process that still has the file open
 * could change them after verification.
 */
export class BasisFile {
  readonly size: number;
  readonly #path: string;
  readonly #file: File;
  readonly #partials: PartialFileStore;
  #isRemoved = false;

  constructor({ path, size }: PartialFile, file: File, partials: PartialFileStore) {
    this.size = size;
    this.#path = path;
    this.#file = file;
    this.#partials = partials;
  }

  /** Returns null if the file cannot be opened. The transfer then starts from the beginning. */
  static async open(
    { fileSystem }: ResolvedDependencies,
    partial: PartialFile,
    partials: PartialFileStore,
  ): Promise<BasisFile | null> {
    const file = await fileSystem.open(partial.path, { mode: "read" }).catch(() => null);
    if (file !== null) return new BasisFile(partial, file, partials);
    await partials.remove(partial.path);
    return null;
  }

  /**
   * Reads `length` bytes into a new buffer, padded with zeros past the end of the file.
   * @throws {LaneError} `STORAGE_FAILED`
   */
  async read(offset: number, length: number): Promise<Uint8Array> {
    const bytes = new Uint8Array(length);
    await this.#file.read(bytes, offset).catch((error: unknown) => {
      throw createStorageError(this.#path, "read", error);
    });
    return bytes;
  }

  /** Unlinks the file. This transfer can still read it until {@link close}. Never rejects. */
  async remove(): Promise<void> {
    if (this.#isRemoved) return;
    this.#isRemoved = true;
    await this.#partials.remove(this.#path);
  }

  /** Never rejects, because closing a read-only handle cannot lose data. */
  async close(): Promise<void> {
    await this.#file.close().catch(() => undefined);
  }
}
