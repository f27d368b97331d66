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
import type { File, OpenOptions } from "@octopii/interfaces";
import { type Done, type FileCalls, openNodeFile } from "./node-file.ts";

/** Passes the result of a synchronous call to a callback, before it returns. */
function report<Value>(done: Done<Value>, call: () => Value): void {
  let value: Value;
  try {
    value = call();
  } catch (error) {
    return done(error as Error);
  }
  done(null, value);
}

/** System calls that block the calling thread. */
export const blockingCalls: FileCalls = {
  open: (path, flags, mode, done) => report(done, () => openSync(path, flags, mode)),
  write: (fd, bytes, offset, length, at, done) =>
    report(done, () => writeSync(fd, bytes, offset, length, at)),
  writev: (fd, buffers, at, done) => report(done, () => writevSync(fd, buffers, at)),
  read: (fd, bytes, offset, length, at, done) =>
    report(done, () => readSync(fd, bytes, offset, length, at)),
  fsync: (fd, done) => report(done, () => fsyncSync(fd)),
  fdatasync: (fd, done) => report(done, () => fdatasyncSync(fd)),
  close: (fd, done) => report(done, () => closeSync(fd)),
  ftruncate: (fd, size, done) => report(done, () => ftruncateSync(fd, size)),
  fchmod: (fd, mode, done) => report(done, () => fchmodSync(fd, mode)),
  futimes: (fd, atime, mtime, done) => report(done, () => futimesSync(fd, atime, mtime)),
  fstat: (fd, options, done) => report(done, () => fstatSync(fd, options)),
};

/**
 * Opens a file whose operations block the calling thread. This avoids the round trip to the thread
 * pool, which on a fast disk is a large share of a small fsync. Intended for dedicated worker
 * threads.
 */
export function openBlockingFile(path: string, options: OpenOptions): Promise<File> {
  return openNodeFile(path, options, blockingCalls);
}
