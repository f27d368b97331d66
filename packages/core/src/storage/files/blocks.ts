import { createHash } from "node:crypto";
import { crc32 } from "node:zlib";
import { freeBytes, readU32, writeU32 } from "@octopii/common";
import type { File, FileSystem } from "@octopii/interfaces";
import { type FileContent, getTag } from "../../protocol/file-entry.js";

/**
 * The file's SHA-256 cannot verify a range. In a copy, each block of this size is therefore
 * followed by its CRC-32, as a little-endian u32. The last block may be shorter.
 */
export const blockBytes: number = 1024 * 1024;
const storedBlockBytes = blockBytes + 4;
/** Syncing as the file grows keeps the last fsync short, and with it the log's on the same disk. */
const blocksPerSync = 16;

/** The CRC covers the tag and the position, so that a block from another place does not pass. */
const computeCrc = (tag: string, block: number, bytes: Uint8Array): number =>
  crc32(bytes, crc32(`${tag}/${block}`));

/** Returns a block in a buffer of its own, or null if it is damaged. */
export async function readBlock(
  copy: File,
  { id, size }: FileContent,
  block: number,
): Promise<Uint8Array | null> {
  const length = Math.min(blockBytes, size - block * blockBytes);
  const stored = Buffer.allocUnsafeSlow(length + 4);
  if ((await copy.read(stored, block * storedBlockBytes)) < stored.length) return null;
  const bytes = stored.subarray(0, length);
  return computeCrc(getTag(id), block, bytes) === readU32(stored, length) ? bytes : null;
}

/** Writes a copy, and hashes it. It fills one buffer while the disk takes the other. */
export class BlockWriter {
  readonly #file: File;
  readonly #tag: string;
  readonly #hasDurableWrites: boolean;
  readonly #hash = createHash("sha256");
  #buffer: Uint8Array;
  #spare: Uint8Array | undefined;
  #filled = 0;
  #block = 0;
  #writing: Promise<void> | undefined;
  #syncing: Promise<void> | undefined;

  static async create(
    fileSystem: FileSystem,
    path: string,
    tag: string,
    maxBytes: number,
  ): Promise<BlockWriter> {
    // A file of one block takes one write, so a durable write saves the separate fsync.
    const durableWrites = maxBytes <= blockBytes;
    const file = await fileSystem.open(path, { mode: "create", durableWrites });
    return new BlockWriter(file, tag, maxBytes, durableWrites);
  }

  private constructor(file: File, tag: string, maxBytes: number, hasDurableWrites: boolean) {
    this.#hasDurableWrites = hasDurableWrites;
    this.#file = file;
    this.#tag = tag;
    this.#buffer = Buffer.allocUnsafeSlow(Math.min(maxBytes, blockBytes) + 4);
  }

  /** Copies `chunk` into the block. Returns what does not fit until {@link flush} has resolved. */
  add(chunk: Uint8Array): Uint8Array {
    const count = Math.min(chunk.length, blockBytes - this.#filled);
    this.#buffer.set(chunk.subarray(0, count), this.#filled);
    this.#filled += count;
    return chunk.subarray(count);
  }

  /** Starts to write the full block. A later call reports a failure. */
  async flush(): Promise<void> {
    const full = this.#buffer;
    await this.#write();
    this.#buffer = this.#spare ?? Buffer.allocUnsafeSlow(storedBlockBytes);
    this.#spare = full;
    if (this.#block % blocksPerSync !== 0) return;
    await this.#syncing;
    this.#syncing = this.#file.sync();
    this.#syncing.catch(() => undefined);
  }

  /** Writes the last block, fsyncs the file, and returns its SHA-256. */
  async finish(): Promise<string> {
    await this.#write();
    await Promise.all([this.#writing, this.#syncing]);
    if (!this.#hasDurableWrites) await this.#file.sync();
    return this.#hash.digest("hex");
  }

  async close(): Promise<void> {
    await Promise.allSettled([this.#writing, this.#syncing]);
    for (const buffer of [this.#buffer, this.#spare]) if (buffer !== undefined) freeBytes(buffer);
    await this.#file.close();
  }

  async #write(): Promise<void> {
    const bytes = this.#buffer.subarray(0, this.#filled);
    this.#hash.update(bytes);
    writeU32(this.#buffer, bytes.length, computeCrc(this.#tag, this.#block, bytes));
    await this.#writing;
    const stored = this.#buffer.subarray(0, bytes.length + 4);
    this.#writing = this.#file.write([stored], this.#block * storedBlockBytes);
    this.#writing.catch(() => undefined);
    this.#block++;
    this.#filled = 0;
  }
}
