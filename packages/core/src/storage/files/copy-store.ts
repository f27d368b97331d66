import { getErrorCode, getErrorMessage, ifMissing } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { type FileContent, getStageIndex, getTag, isFileId } from "../../protocol/file-entry.js";
import { CoreError } from "../../types/errors.js";
import { BlockWriter, blockBytes, readBlock } from "./blocks.js";
import { FolderSyncer } from "./folder-syncer.js";
import { SpaceBudget } from "./space-budget.js";

/** The folder of a data directory that has the copies of the replicated files. */
export const blobsFolder = "blobs";

export type Chunks = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

export interface CopyStoreSettings {
  /** The data directory. */
  readonly directory: string;
  readonly fileSystem: FileSystem;
  /** As the node's option. */
  readonly minFreeBytes?: number | null;
}

interface WriteOptions {
  readonly signal?: AbortSignal | undefined;
  /** Receives the number of bytes that have arrived so far. */
  readonly onBytes?: ((bytes: number) => void) | undefined;
}

const ignore = (): void => undefined;

/**
 * A node's copies of the replicated files, in `blobs/XX/ID`. A copy gets that name only once it is
 * whole and fsynced, so a start needs only the names. Consecutive IDs share a folder, and with it
 * the folder's fsync.
 */
export class CopyStore {
  readonly space: SpaceBudget;
  readonly #fileSystem: FileSystem;
  readonly #root: string;
  readonly #folders: FolderSyncer;
  readonly #ids = new Set<string>();

  constructor(settings: CopyStoreSettings) {
    this.#fileSystem = settings.fileSystem;
    this.#root = `${settings.directory}/${blobsFolder}`;
    this.#folders = new FolderSyncer(settings.fileSystem, settings.directory);
    this.space = new SpaceBudget(settings, this.#root);
  }

  /** The durable copies, from {@link load} on. They may be damaged. */
  get ids(): ReadonlySet<string> {
    return this.#ids;
  }

  has(id: string): boolean {
    return this.#ids.has(id);
  }

  /** Returns the IDs of the copies on the disk, and changes nothing. */
  async list(): Promise<string[]> {
    const ids: string[] = [];
    for await (const { names } of this.#listFolders()) ids.push(...names.filter(isFileId));
    return ids;
  }

  /** Finds the copies, and removes temporary files. Call it before any write. */
  async load(): Promise<void> {
    for await (const { folder, names } of this.#listFolders()) {
      for (const name of names)
        if (name.endsWith(".tmp")) await this.#fileSystem.remove(`${folder}/${name}`);
      // A process may have died before it synced a name, which a power loss could still remove.
      await this.#folders.make(folder);
      await this.#folders.sync(folder);
      for (const name of names)
        if (isFileId(name) && this.#getFolder(name) === folder) this.#ids.add(name);
    }
  }

  async *#listFolders(): AsyncGenerator<{ folder: string; names: string[] }> {
    for (const name of await this.#fileSystem.readDirectory(this.#root).catch(ifMissing([]))) {
      if (!/^([\da-f]{2}|incoming)$/.test(name)) continue;
      const folder = `${this.#root}/${name}`;
      yield { folder, names: await this.#fileSystem.readDirectory(folder) };
    }
  }

  /**
   * Stores a copy durably, in place of any damaged one. Only one write of an ID may run at a time.
   * @throws {CoreError} `NO_SPACE`, or `INTERNAL` if the disk fails or the bytes are not those of
   *   `file`. An error of `chunks` passes through.
   */
  async write(file: FileContent, chunks: Chunks, options: WriteOptions = {}): Promise<void> {
    const folder = this.#getFolder(file.id);
    const temporary = `${folder}/${file.id}.tmp`;
    await this.#writeFile(folder, temporary, getTag(file.id), chunks, options, file);
    await this.#commit(temporary, file.id);
  }

  /** Stores bytes that have no ID yet. Call {@link adopt} or {@link discard} next. */
  receive(tag: string, chunks: Chunks, options: WriteOptions): Promise<Omit<FileContent, "id">> {
    return this.#writeFile(`${this.#root}/incoming`, this.#getIncoming(tag), tag, chunks, options);
  }

  async adopt(id: string): Promise<void> {
    await this.#commit(this.#getIncoming(getTag(id)), id, `${this.#root}/incoming`);
  }

  discard(tag: string): Promise<void> {
    return this.#fileSystem.remove(this.#getIncoming(tag)).catch(ignore);
  }

  /**
   * Yields the verified bytes from `start` up to, but not including, `end`. The caller owns them.
   * @throws if the copy is missing, or at its first damaged block.
   */
  async *read(file: FileContent, start = 0, end: number = file.size): AsyncGenerator<Uint8Array> {
    if (start >= end) return;
    const path = `${this.#getFolder(file.id)}/${file.id}`;
    const handle = await this.#fileSystem.open(path, { mode: "read" });
    const readPart = async (block: number): Promise<Uint8Array> => {
      const bytes = await readBlock(handle, file, block);
      if (bytes === null) throw new Error(`Block ${block} of ${path} is damaged.`);
      return bytes.subarray(Math.max(0, start - block * blockBytes), end - block * blockBytes);
    };
    let block = Math.floor(start / blockBytes);
    let next: Promise<Uint8Array> | null = readPart(block);
    try {
      while (next !== null) {
        const bytes: Uint8Array = await next;
        block++;
        // The disk reads the next block while the caller uses this one.
        next = block * blockBytes < end ? readPart(block) : null;
        next?.catch(ignore);
        yield bytes;
      }
    } finally {
      await next?.catch(ignore);
      await handle.close();
    }
  }

  /** The removal is durable, so that a purge can promise that deleted content is gone. */
  async remove(id: string): Promise<void> {
    await this.#fileSystem.remove(`${this.#getFolder(id)}/${id}`).catch(ifMissing(undefined));
    this.#ids.delete(id);
    await this.#folders.sync(this.#getFolder(id)).catch(ifMissing(undefined));
  }

  #getFolder(id: string): string {
    const shard = Math.floor(getStageIndex(id) / 1024) % 256;
    return `${this.#root}/${shard.toString(16).padStart(2, "0")}`;
  }

  #getIncoming(tag: string): string {
    return `${this.#root}/incoming/${tag}.tmp`;
  }

  async #commit(temporary: string, id: string, oldFolder?: string): Promise<void> {
    const folder = this.#getFolder(id);
    try {
      await this.#folders.make(folder);
      await this.#fileSystem.rename(temporary, `${folder}/${id}`);
      await Promise.all([this.#folders.sync(folder), oldFolder && this.#folders.sync(oldFolder)]);
    } catch (error) {
      this.#folders.forget();
      await this.#fileSystem.remove(temporary).catch(ignore);
      if (!this.has(id)) await this.remove(id).catch(ignore);
      throw toDiskError(error);
    }
    this.#ids.add(id);
  }

  async #writeFile(
    folder: string,
    path: string,
    tag: string,
    chunks: Chunks,
    { signal, onBytes }: WriteOptions,
    expected?: FileContent,
  ): Promise<Omit<FileContent, "id">> {
    const claim = this.space.claim();
    let writer: BlockWriter | undefined;
    try {
      await this.#folders.make(folder).catch(throwDiskError);
      await claim.ensure(expected?.size ?? 0);
      const maxBytes = expected?.size ?? Infinity;
      writer = await BlockWriter.create(this.#fileSystem, path, tag, maxBytes).catch(
        throwDiskError,
      );
      let size = 0;
      for await (const chunk of chunks) {
        signal?.throwIfAborted();
        size += chunk.length;
        if (expected !== undefined && size > expected.size) break;
        for (let rest = writer.add(chunk); rest.length > 0; rest = writer.add(rest)) {
          await claim.ensure(2 * blockBytes);
          await writer.flush().catch(throwDiskError);
          claim.spend(blockBytes);
        }
        onBytes?.(size);
      }
      const checksum = await writer.finish().catch(throwDiskError);
      if (expected !== undefined && (size !== expected.size || checksum !== expected.checksum))
        throwDiskError(`the bytes for ${path} do not have the file's size and checksum`);
      await writer.close().catch(throwDiskError);
      return { size, checksum };
    } catch (error) {
      this.#folders.forget();
      await writer?.close().catch(ignore);
      await this.#fileSystem.remove(path).catch(ignore);
      throw error;
    } finally {
      claim.release();
    }
  }
}

function toDiskError(cause: unknown): CoreError {
  const isFull = ["ENOSPC", "EDQUOT"].includes(getErrorCode(cause) as string);
  const remedy = isFull ? "Delete files, or add space" : "Check the node's disk";
  const message = `Cannot store the file: ${getErrorMessage(cause)}. ${remedy}.`;
  return new CoreError(isFull ? "OCTOPII_NO_SPACE" : "OCTOPII_INTERNAL", message, { cause });
}

function throwDiskError(cause: unknown): never {
  throw toDiskError(cause);
}
