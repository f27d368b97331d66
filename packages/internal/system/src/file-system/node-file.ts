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
  write,
  writev,
} from "node:fs";
import { trackFileCallback, trackFileOperation } from "@octopii/common";
import type { File, FileAttributes, FileStats, OpenOptions } from "@octopii/interfaces";
import { toFileStats, toUnixTime, waitForNextTimestamp } from "./attributes.ts";
import { bufferedFiles } from "./buffered-files.ts";
import { callAsync, createSystemError } from "./callbacks.ts";

/**
 * On other platforms `O_DSYNC` is missing or does not reach the drive, so an fsync follows each
 * write.
 */
const supportsDsync: boolean = process.platform === "linux";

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
const durableFlags: number = supportsDsync ? constants.O_DSYNC : 0;

export type Done<Value = void> = (error: Error | null, value?: Value) => void;

/** The system calls of a file, in the callback form of `node:fs`. */
export interface FileCalls {
  open(path: string, flags: number, mode: number, done: Done<number>): void;
  write(
    fd: number,
    bytes: Uint8Array,
    offset: number,
    length: number,
    position: number,
    done: Done<number>,
  ): void;
  writev(fd: number, buffers: readonly Uint8Array[], position: number, done: Done<number>): void;
  read: FileCalls["write"];
  fsync(fd: number, done: Done): void;
  fdatasync: FileCalls["fsync"];
  close: FileCalls["fsync"];
  ftruncate(fd: number, size: number, done: Done): void;
  fchmod(fd: number, mode: number, done: Done): void;
  futimes(fd: number, accessedAt: Date, modifiedAt: string, done: Done): void;
  fstat(fd: number, options: { bigint: true }, done: Done<BigIntStats>): void;
}

/** A program may replace functions of `node:fs` after this import, so each file looks them up. */
const getPoolCalls = (): FileCalls => ({
  open,
  write,
  writev,
  read,
  fsync,
  fdatasync,
  close,
  ftruncate,
  fchmod,
  futimes,
  fstat,
});

/** Implements `FileSystem.open()`. */
export async function openNodeFile(
  path: string,
  options: OpenOptions,
  calls: FileCalls = getPoolCalls(),
): Promise<File> {
  const durable = options.durableWrites === true && options.mode !== "read";
  const flags = accessFlags[options.mode] | (durable ? durableFlags : 0);
  const descriptor = await callAsync<number>((done) =>
    calls.open(path, flags, options.permissions ?? 0o644, done),
  );
  if (!durable && options.mode !== "read") bufferedFiles.add(descriptor);
  return new NodeFile(calls, path, descriptor, durable && !supportsDsync);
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
function createZeroWriteError(path: string): NodeJS.ErrnoException {
  return createSystemError(
    "EIO",
    `a write to ${path} wrote 0 bytes. Check the disk and its free space.`,
  );
}

/**
 * Node.js ignores a non-integer position and writes at the current offset, which would overwrite
 * data.
 */
function checkPosition(position: number): void {
  if (!Number.isSafeInteger(position) || position < 0)
    throw new RangeError(`File position must be a non-negative integer, not ${position}.`);
}

/** An open file descriptor. */
export class NodeFile implements File {
  readonly #calls: FileCalls;
  readonly #path: string;
  readonly #descriptor: number;
  readonly #syncAfterWrite: boolean;
  #closed: Promise<void> | null = null;
  /** `fdatasync` does not persist attributes. */
  #needsFullSync = false;
  /** The kernel reports lost writes to one fsync only, so later calls repeat its error. */
  #syncError: Error | null = null;

  constructor(calls: FileCalls, path: string, descriptor: number, syncAfterWrite: boolean) {
    this.#calls = calls;
    this.#path = path;
    this.#descriptor = descriptor;
    this.#syncAfterWrite = syncAfterWrite;
  }

  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    const written = trackFileCallback((done) => {
      if (this.#rejectIfClosed(done)) return;
      checkPosition(position);
      this.#writeFrom(buffers, position, done);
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
    done: (error?: Error) => void,
  ): void {
    const part = takeWritablePrefix(buffers);
    let wanted = 0;
    for (const buffer of part) wanted += buffer.length;
    const onWritten = (error: Error | null, count = 0): void => {
      if (error) done(error);
      else if (count === 0 && wanted > 0) done(createZeroWriteError(this.#path));
      else if (count === wanted && part === buffers) done();
      else this.#writeFrom(skipBytes(buffers, count), position + count, done);
    };
    const only = part[0];
    if (only === undefined) done();
    else if (part.length === 1)
      this.#calls.write(this.#descriptor, only, 0, only.length, position, onWritten);
    else this.#calls.writev(this.#descriptor, part, position, onWritten);
  }

  read(buffer: Uint8Array, position: number): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#rejectIfClosed(reject)) return;
      checkPosition(position);
      const readFrom = (filled: number): void => {
        this.#calls.read(
          this.#descriptor,
          buffer,
          filled,
          buffer.length - filled,
          position + filled,
          (error, count = 0) => {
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
    const flush = this.#needsFullSync ? this.#calls.fsync : this.#calls.fdatasync;
    return this.#call((done) =>
      flush(this.#descriptor, (error) => {
        this.#syncError ??= error;
        done(this.#syncError);
      }),
    );
  }

  truncate(size: number): Promise<void> {
    return this.#call((done) => this.#calls.ftruncate(this.#descriptor, size, done));
  }

  async size(): Promise<number> {
    return Number((await this.#stat()).size);
  }

  async stat(): Promise<FileStats> {
    const stats = await this.#stat();
    await waitForNextTimestamp(stats);
    return toFileStats(stats);
  }

  #stat(): Promise<BigIntStats> {
    return this.#call((done) => this.#calls.fstat(this.#descriptor, { bigint: true }, done));
  }

  async setAttributes({ permissions, modifiedAtMs }: Partial<FileAttributes>): Promise<void> {
    this.#needsFullSync = true;

    if (permissions !== undefined)
      await this.#call((done) => this.#calls.fchmod(this.#descriptor, permissions & 0o777, done));
    if (modifiedAtMs !== undefined)
      await this.#call((done) =>
        this.#calls.futimes(this.#descriptor, new Date(), toUnixTime(modifiedAtMs), done),
      );
  }

  close(): Promise<void> {
    if (this.#closed !== null) return this.#closed;
    bufferedFiles.delete(this.#descriptor);
    this.#closed = trackFileOperation(() =>
      callAsync((done) => this.#calls.close(this.#descriptor, done)),
    );
    return this.#closed;
  }
}
