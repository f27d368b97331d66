import {
  closeSync,
  fchmodSync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  ftruncateSync,
  futimesSync,
  openSync,
  readSync,
  writeSync,
  writevSync,
} from "node:fs";
import { trackFileOperation } from "@octopii/common";
import type { File, FileAttributes, FileStats, OpenOptions } from "@octopii/interfaces";
import { toFileStats, toUnixTime, waitForNextTimestamp } from "./attributes.js";
import { bufferedFiles } from "./buffered-files.js";
import { createSystemError } from "./callbacks.js";
import {
  accessFlags,
  checkPosition,
  createZeroWriteError,
  durableFlags,
  skipBytes,
  supportsDsync,
  takeWritablePrefix,
} from "./node-file.js";

/**
 * Opens a file whose operations block the calling thread. This avoids the round trip to the thread
 * pool, which on a fast disk is a large share of a small fsync. Intended for dedicated worker
 * threads.
 */
export async function openBlockingFile(path: string, options: OpenOptions): Promise<File> {
  const durable = options.durableWrites === true && options.mode !== "read";
  const descriptor = openSync(
    path,
    accessFlags[options.mode] | (durable ? durableFlags : 0),
    options.permissions ?? 0o644,
  );
  if (!durable && options.mode !== "read") bufferedFiles.add(descriptor);
  return new BlockingFile(path, descriptor, durable && !supportsDsync);
}

/** The result of {@link openBlockingFile}. */
export class BlockingFile implements File {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #syncAfterWrite: boolean;
  #isClosed = false;
  /** `fdatasync` does not persist attributes. */
  #needsFullSync = false;
  /** The kernel reports lost writes to one fsync only, so later calls repeat its error. */
  #syncError: unknown = null;

  constructor(path: string, descriptor: number, syncAfterWrite: boolean) {
    this.#path = path;
    this.#descriptor = descriptor;
    this.#syncAfterWrite = syncAfterWrite;
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    return trackFileOperation(() => this.#write(buffers, position));
  }

  async #write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    this.#assertOpen();
    checkPosition(position);
    let at = position;
    for (let rest = buffers; rest.length > 0; ) {
      const part = takeWritablePrefix(rest);
      const only = part[0];
      const count =
        part.length === 1 && only !== undefined
          ? writeSync(this.#descriptor, only, 0, only.length, at)
          : writevSync(this.#descriptor, part, at);
      const left = skipBytes(rest, count);
      if (count === 0 && left.length > 0) throw createZeroWriteError(this.#path);
      at += count;
      rest = left;
    }
    if (this.#syncAfterWrite) fdatasyncSync(this.#descriptor);
  }

  async read(buffer: Uint8Array, position: number): Promise<number> {
    this.#assertOpen();
    checkPosition(position);
    let filled = 0;
    while (filled < buffer.length) {
      const count = readSync(
        this.#descriptor,
        buffer,
        filled,
        buffer.length - filled,
        position + filled,
      );
      if (count === 0) break;
      filled += count;
    }
    return filled;
  }

  async sync(): Promise<void> {
    this.#assertOpen();
    if (this.#syncError !== null) throw this.#syncError;
    try {
      (this.#needsFullSync ? fsyncSync : fdatasyncSync)(this.#descriptor);
    } catch (error) {
      this.#syncError = error;
      throw error;
    }
  }

  truncate(size: number): Promise<void> {
    return trackFileOperation(async () => {
      this.#assertOpen();
      ftruncateSync(this.#descriptor, size);
    });
  }

  async size(): Promise<number> {
    this.#assertOpen();
    return fstatSync(this.#descriptor).size;
  }

  async stat(): Promise<FileStats> {
    this.#assertOpen();
    const stats = fstatSync(this.#descriptor, { bigint: true });
    await waitForNextTimestamp(stats);
    return toFileStats(stats);
  }

  setAttributes({ permissions, modifiedAtMs }: Partial<FileAttributes>): Promise<void> {
    return trackFileOperation(async () => {
      this.#assertOpen();
      this.#needsFullSync = true;
      if (permissions !== undefined) fchmodSync(this.#descriptor, permissions & 0o777);
      if (modifiedAtMs !== undefined)
        futimesSync(this.#descriptor, new Date(), toUnixTime(modifiedAtMs));
    });
  }

  async close(): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    bufferedFiles.delete(this.#descriptor);
    closeSync(this.#descriptor);
  }

  #assertOpen(): void {
    if (this.#isClosed)
      throw createSystemError("EBADF", `${this.#path} is closed. Reopen the file.`);
  }
}
