import { getErrorCode, getErrorMessage, ifMissing, Semaphore } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { type FileContent, getStageIndex, getTag, isFileId } from "../../protocol/file-entry.ts";
import { CoreError, isCoreError } from "../../types/errors.ts";
import { BlockWriter, type BlockWriterSettings, type DiskLoad } from "./block-writer.ts";
import { BlockReader, measureCopy, pieceBytes } from "./blocks.ts";
import { FolderSyncer } from "./folder-syncer.ts";
import { SpaceBudget } from "./space-budget.ts";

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
  /** See {@link SpaceBudget.claim}. */
  readonly isOwed?: boolean;
}

interface WriteTarget extends Pick<BlockWriterSettings, "tag" | "turns"> {
  readonly folder: string;
  readonly path: string;
  readonly expected?: FileContent;
}

/** The puts whose bytes may wait for the disk at once. The rest of a burst waits its turn. */
const maxReceiving = 128;

/** The copies from before the start that one call of `measure` looks up, or finds on the disk. */
const maxLookups = 50_000;
const maxStats = 200;

const ignore = (): void => undefined;

/**
 * A node's copies of the replicated files, in `blobs/XX/ID`. A copy gets that name only once it is
 * whole and fsynced, so a start needs only the names. Consecutive IDs share a folder, and with it
 * the folder's fsync.
 */
export class CopyStore {
  readonly space: SpaceBudget;
  readonly diskLoad: DiskLoad = { busyWriters: 0, finishedOperations: 0 };
  readonly #receiving = new Semaphore(maxReceiving);
  readonly fileSystem: FileSystem;
  readonly root: string;
  readonly folders: FolderSyncer;
  /** The size of each durable copy. It is 0 for one that {@link measure} has yet to reach. */
  readonly #sizes = new Map<string, number>();
  #copyBytes = 0;
  /** The copies that {@link load} has found, from the first one that has not been measured. */
  #unmeasured: Iterator<[id: string, bytes: number]> | null = null;
  /** The writer of each temporary file, by its path. */
  readonly #temporary = new Map<string, BlockWriter>();

  constructor(settings: CopyStoreSettings) {
    this.fileSystem = settings.fileSystem;
    this.root = `${settings.directory}/${blobsFolder}`;
    this.folders = new FolderSyncer(settings.fileSystem, settings.directory);
    this.space = new SpaceBudget(settings, this.root);
  }

  /** The durable copies, from {@link load} on. They may be damaged. */
  get ids(): Iterable<string> {
    return this.#sizes.keys();
  }

  has(id: string): boolean {
    return this.#sizes.has(id);
  }

  /**
   * Returns the size of the copies and the temporary files. The store counts what it writes and
   * removes, because a folder with a million files is too slow to walk. A start reads only names,
   * so each call also adds some of the copies from before it.
   * @param findSize - Returns the size of a file's content, if that is known without the disk.
   */
  async measure(findSize: (id: string) => number | undefined): Promise<number> {
    for (let lookups = 0, stats = 0; lookups < maxLookups && stats < maxStats; lookups++) {
      const next = this.#unmeasured?.next();
      if (next === undefined || next.done) break;
      const [id, knownBytes] = next.value;
      if (knownBytes > 0) continue;
      const size = findSize(id);
      if (size !== undefined) {
        this.#setSize(id, measureCopy(size));
        continue;
      }
      stats++;
      const found = await this.fileSystem.stat(`${this.#getFolder(id)}/${id}`).catch(ignore);
      // The copy may have been removed or replaced meanwhile.
      if (found && this.#sizes.get(id) === 0) this.#setSize(id, found.size);
    }
    return this.#temporary.values().reduce((sum, one) => sum + one.writtenBytes, this.#copyBytes);
  }

  #setSize(id: string, bytes: number): void {
    this.#copyBytes += bytes - (this.#sizes.get(id) ?? 0);
    this.#sizes.set(id, bytes);
  }

  async #removeTemporary(path: string): Promise<void> {
    this.#temporary.delete(path);
    await this.fileSystem.remove(path).catch(ignore);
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
        if (name.endsWith(".tmp")) await this.fileSystem.remove(`${folder}/${name}`);
      // A process may have died before it synced a name, which a power loss could still remove.
      await this.folders.make(folder);
      await this.folders.commit(folder);
      for (const name of names)
        if (isFileId(name) && this.#getFolder(name) === folder) this.#setSize(name, 0);
    }
    this.#unmeasured = this.#sizes.entries();
  }

  async *#listFolders(): AsyncGenerator<{ folder: string; names: string[] }> {
    for (const name of await this.fileSystem.readDirectory(this.root).catch(ifMissing([]))) {
      if (!/^([\da-f]{2}|incoming)$/.test(name)) continue;
      const folder = `${this.root}/${name}`;
      yield { folder, names: await this.fileSystem.readDirectory(folder) };
    }
  }

  /**
   * Stores a copy durably, in place of any damaged one. Only one write of an ID may run at a time.
   * @throws {CoreError} `NO_SPACE`, or `INTERNAL` if the disk fails or the bytes are not those of
   *   `file`. An error of `chunks` passes through.
   */
  async write(file: FileContent, chunks: Chunks, options: WriteOptions = {}): Promise<void> {
    const folder = this.#getFolder(file.id);
    const path = `${folder}/${file.id}.tmp`;
    await this.#writeFile({ folder, path, tag: getTag(file.id), expected: file }, chunks, options);
    await this.#commit(path, file.id);
  }

  /** Stores bytes that have no ID yet. Call {@link adopt} or {@link discard} next. */
  receive(
    tag: string,
    chunks: Chunks,
    options: WriteOptions & { readonly signal: AbortSignal },
  ): Promise<Omit<FileContent, "id">> {
    const turns = { permits: this.#receiving, signal: options.signal };
    const target = { folder: `${this.root}/incoming`, path: this.#getIncoming(tag), tag, turns };
    return this.#writeFile(target, chunks, options);
  }

  async adopt(id: string): Promise<void> {
    await this.#commit(this.#getIncoming(getTag(id)), id, `${this.root}/incoming`);
  }

  discard(tag: string): Promise<void> {
    return this.#removeTemporary(this.#getIncoming(tag));
  }

  /**
   * Yields the verified bytes from `start` up to, but not including, `end`. The caller owns them.
   * It reads nothing ahead, so a caller that pauses holds only what it has taken.
   * @param getPieces - Returns the size of the next read, in pieces.
   * @throws if the copy is missing, or at its first damaged piece.
   */
  async *read(
    file: FileContent,
    start: number,
    end: number,
    getPieces: () => number,
  ): AsyncGenerator<Uint8Array> {
    if (start >= end) return;
    const path = `${this.#getFolder(file.id)}/${file.id}`;
    const handle = await this.fileSystem.open(path, { mode: "read" });
    const reader = new BlockReader(handle, file, end);
    try {
      for (let at = start; at < Math.min(end, file.size);) {
        const bytes = await reader.read(at, getPieces());
        if (bytes === null) throw new Error(`${path} is damaged at or after byte ${at}.`);
        at += bytes.length;
        yield bytes;
      }
    } finally {
      await handle.close();
    }
  }

  /** The removal is durable, so that a purge can promise that deleted content is gone. */
  async remove(id: string): Promise<void> {
    const folder = this.#getFolder(id);
    const remove = async (): Promise<void> => {
      await this.fileSystem.remove(`${folder}/${id}`).catch(ifMissing(undefined));
      this.#setSize(id, 0);
      this.#sizes.delete(id);
    };
    await this.folders.commit(folder, remove).catch(ifMissing(undefined));
  }

  #getFolder(id: string): string {
    const shard = Math.floor(getStageIndex(id) / 1024) % 256;
    return `${this.root}/${shard.toString(16).padStart(2, "0")}`;
  }

  #getIncoming(tag: string): string {
    return `${this.root}/incoming/${tag}.tmp`;
  }

  async #commit(temporary: string, id: string, oldFolder?: string): Promise<void> {
    const folder = this.#getFolder(id);
    try {
      await this.folders.make(folder);
      const rename = (): Promise<void> => this.fileSystem.rename(temporary, `${folder}/${id}`);
      let renamed: Promise<void> | undefined;
      const folders = oldFolder === undefined ? [folder] : [folder, oldFolder];
      await Promise.all(
        folders.map((one) => this.folders.commit(one, () => (renamed ??= rename()))),
      );
    } catch (error) {
      this.folders.forget();
      await this.#removeTemporary(temporary);
      if (!this.has(id)) await this.remove(id).catch(ignore);
      throw toDiskError(error);
    }
    this.diskLoad.finishedOperations++;
    this.#setSize(id, this.#temporary.get(temporary)?.writtenBytes ?? 0);
    this.#temporary.delete(temporary);
  }

  async #writeFile(
    { folder, path, expected, ...settings }: WriteTarget,
    chunks: Chunks,
    { signal, onBytes, isOwed }: WriteOptions,
  ): Promise<Omit<FileContent, "id">> {
    const claim = this.space.claim(isOwed);
    // A file of one piece takes one write, so a durable write saves the separate fsync.
    const hasDurableWrites = expected !== undefined && expected.size <= pieceBytes;
    const open = () =>
      this.fileSystem.open(path, { mode: "create", durableWrites: hasDurableWrites });
    const load = this.diskLoad;
    const writer = new BlockWriter({ ...settings, load, claim, open, hasDurableWrites });
    this.#temporary.set(path, writer);
    const throwWriteError = (error: unknown): never => {
      signal?.throwIfAborted();
      throw toDiskError(error);
    };
    try {
      await this.folders.make(folder).catch(throwDiskError);
      if (expected !== undefined) await claim.ensure(measureCopy(expected.size));
      let size = 0;
      for await (const chunk of chunks) {
        signal?.throwIfAborted();
        size += chunk.length;
        if (expected !== undefined && size > expected.size) break;
        await writer.add(chunk).catch(throwWriteError);
        onBytes?.(size);
      }
      const checksum = await writer.finish().catch(throwWriteError);
      if (expected !== undefined && (size !== expected.size || checksum !== expected.checksum))
        throwDiskError(`the bytes for ${path} do not have the file's size and checksum`);
      await writer.close().catch(throwDiskError);
      // The caller may have stopped waiting for a hung disk, and would then leave the file behind.
      signal?.throwIfAborted();
      return { size, checksum };
    } catch (error) {
      this.folders.forget();
      await writer.close().catch(ignore);
      await this.#removeTemporary(path);
      throw error;
    } finally {
      claim.release();
    }
  }
}

function toDiskError(cause: unknown): CoreError {
  if (isCoreError(cause)) return cause;
  const isFull = ["ENOSPC", "EDQUOT"].includes(getErrorCode(cause) as string);
  const remedy = isFull ? "Delete files, or add space" : "Check the node's disk";
  const message = `Cannot store the file: ${getErrorMessage(cause)}. ${remedy}.`;
  return new CoreError(isFull ? "OCTOPII_NO_SPACE" : "OCTOPII_INTERNAL", message, { cause });
}

function throwDiskError(cause: unknown): never {
  throw toDiskError(cause);
}
