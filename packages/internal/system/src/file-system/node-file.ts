import {
  type BigIntStats,
  close,
  constants,
  fchmod,
  fdatasync,
  fstat,
  fsync,
  ftruncate,
  futimes,
  open,
  read,
  type Stats,
  write,
  writev,
} from "node:fs";
import { trackFileCallback, trackFileOperation } from "@octopii/common";
import type { File, FileAttributes, FileStats, OpenOptions } from "@octopii/interfaces";
import { toFileStats, toUnixTime, waitForNextTimestamp } from "./attributes.js";
import { bufferedFiles } from "./buffered-files.js";
import { callAsync, createSystemError } from "./callbacks.js";

/**
 * On other platforms `O_DSYNC` is missing or does not reach the drive, so an fsync follows each
 * write.
 */
export const supportsDsync: boolean = process.platform === "linux";

/** The number of buffers that one `writev` accepts (`IOV_MAX` on Linux and macOS). */
const maxVectors = 1024;
/** Node.js rejects a write of 2^31 bytes, and reports the size of a `writev` in 32 bits. */
const maxWriteBytes = 1024 ** 3;

/**
 * Returns the prefix of `buffers` that fits in one system call, or `buffers` itself if all of it
 * fits.
 */
export function takeWritablePrefix(buffers: readonly Uint8Array[]): readonly Uint8Array[] {
  let room = maxWriteBytes;
  let at = 0;
  for (let next = buffers[0]; next !== undefined && at < maxVectors; next = buffers[++at]) {
    if (next.length > room) return [...buffers.slice(0, at), next.subarray(0, room)];
    room -= next.length;
  }
  return at === buffers.length ? buffers : buffers.slice(0, at);
}

/** The `open(2)` flags for each mode. */
export const accessFlags: Readonly<Record<OpenOptions["mode"], number>> = {
  // Without O_NONBLOCK, opening a named pipe holds a thread until a writer appears.
  read: constants.O_RDONLY | constants.O_NONBLOCK | constants.O_NOCTTY,
  readWrite: constants.O_RDWR,
  create: constants.O_RDWR | constants.O_CREAT | constants.O_EXCL,
};

/** The additional `open(2)` flags for `durableWrites`. */
export const durableFlags: number = supportsDsync ? constants.O_DSYNC : 0;

/** Implements `FileSystem.open()`. */
export async function openNodeFile(path: string, options: OpenOptions): Promise<File> {
  const durable = options.durableWrites === true && options.mode !== "read";
  const flags = accessFlags[options.mode] | (durable ? durableFlags : 0);
  const descriptor = await callAsync<number>((done) =>
    open(path, flags, options.permissions ?? 0o644, done),
  );
  if (!durable && options.mode !== "read") bufferedFiles.add(descriptor);
  return new NodeFile(path, descriptor, durable && !supportsDsync);
}

/** Returns `buffers` without its first `written` bytes. */
export function skipBytes(buffers: readonly Uint8Array[], written: number): Uint8Array[] {
  let skip = written;
  let at = 0;
  let head = buffers[0];
  while (head !== undefined && skip >= head.length) {
    skip -= head.length;
    head = buffers[++at];
  }
  if (head === undefined) return [];
  return [skip === 0 ? head : head.subarray(skip), ...buffers.slice(at + 1)];
}

/** Creates the error for a write that succeeds with zero bytes. Retrying it could loop forever. */
export function createZeroWriteError(path: string): NodeJS.ErrnoException {
  return createSystemError(
    "EIO",
    `a write to ${path} wrote 0 bytes. Check the disk and its free space.`,
  );
}

/**
 * Node.js ignores a non-integer position and writes at the current offset, which would overwrite
 * data.
 */
export function checkPosition(position: number): void {
  if (!Number.isSafeInteger(position) || position < 0)
    throw new RangeError(`File position must be a non-negative integer, not ${position}.`);
}

class NodeFile implements File {
  readonly #path: string;
  readonly #descriptor: number;
  readonly #syncAfterWrite: boolean;
  #closed: Promise<void> | null = null;
  /** `fdatasync` does not persist attributes. */
  #needsFullSync = false;
  /** The kernel reports lost writes to one fsync only, so later calls repeat its error. */
  #syncError: Error | null = null;

  constructor(path: string, descriptor: number, syncAfterWrite: boolean) {
    this.#path = path;
    this.#descriptor = descriptor;
    this.#syncAfterWrite = syncAfterWrite;
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    const written = trackFileCallback((done) => {
      if (this.#rejectIfClosed(done)) return;
      checkPosition(position);
      this.#writeFrom(buffers, position, done, done);
    });
    return this.#syncAfterWrite ? written.then(() => this.sync()) : written;
  }

  #call<T = void>(call: Parameters<typeof callAsync<T>>[0]): Promise<T> {
    return trackFileOperation(() =>
      callAsync<T>((done) => void (this.#rejectIfClosed(done) || call(done))),
    );
  }

  /** Rejects if the file is closed, because its descriptor may already refer to another file. */
  #rejectIfClosed(reject: (error: Error) => void): boolean {
    if (this.#closed === null) return false;
    reject(createSystemError("EBADF", `${this.#path} is closed. Reopen the file.`));
    return true;
  }

  #writeFrom(
    buffers: readonly Uint8Array[],
    position: number,
    resolve: () => void,
    reject: (error: Error) => void,
  ): void {
    const part = takeWritablePrefix(buffers);
    let wanted = 0;
    for (const buffer of part) wanted += buffer.length;
    const onWritten = (error: Error | null, count: number): void => {
      if (error !== null && error !== undefined) reject(error);
      else if (count === 0 && wanted > 0) reject(createZeroWriteError(this.#path));
      else if (count === wanted && part === buffers) resolve();
      else this.#writeFrom(skipBytes(buffers, count), position + count, resolve, reject);
    };
    const only = part[0];
    if (only === undefined) resolve();
    else if (part.length === 1) write(this.#descriptor, only, 0, only.length, position, onWritten);
    else writev(this.#descriptor, part, position, onWritten);
  }

  read(buffer: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#rejectIfClosed(reject)) return;
      checkPosition(position);
      const readFrom = (filled: number): void => {
        read(
          this.#descriptor,
          buffer,
          filled,
          buffer.length - filled,
          position + filled,
          (error, count) => {
            if (error !== null) reject(error);
            else if (count === 0 || filled + count === buffer.length) resolve(filled + count);
            else readFrom(filled + count);
          },
        );
      };
      readFrom(0);
    });
  }

  sync(): Promise<void> {
    const flush = this.#needsFullSync ? fsync : fdatasync;
    return this.#call((done) =>
      flush(this.#descriptor, (error) => {
        this.#syncError ??= error;
        done(this.#syncError);
      }),
    );
  }

  truncate(size: number): Promise<void> {
    return this.#call((done) => ftruncate(this.#descriptor, size, done));
  }

  async size(): Promise<number> {
    return (await this.#call<Stats>((done) => fstat(this.#descriptor, done))).size;
  }

  async stat(): Promise<FileStats> {
    const stats = await this.#call<BigIntStats>((done) =>
      fstat(this.#descriptor, { bigint: true }, done),
    );
    await waitForNextTimestamp(stats);
    return toFileStats(stats);
  }

  async setAttributes({ permissions, modifiedAtMs }: Partial<FileAttributes>): Promise<void> {
    this.#needsFullSync = true;

    if (permissions !== undefined)
      await this.#call((done) => fchmod(this.#descriptor, permissions & 0o777, done));
    if (modifiedAtMs !== undefined)
      await this.#call((done) =>
        futimes(this.#descriptor, new Date(), toUnixTime(modifiedAtMs), done),
      );
  }

  close(): Promise<void> {
    if (this.#closed !== null) return this.#closed;
    bufferedFiles.delete(this.#descriptor);
    this.#closed = trackFileOperation(() => callAsync((done) => close(this.#descriptor, done)));
    return this.#closed;
  }
}
