import { readdir, rename, unlink } from "node:fs";
import { statfs } from "node:fs/promises";
import type { FileSystem } from "@octopii/interfaces";
import { statPath } from "./file-system/attributes.js";
import { openBlockingFile } from "./file-system/blocking-file.js";
import { callForValue, callVoid } from "./file-system/callbacks.js";
import { lockDirectory } from "./file-system/directory-lock.js";
import { makeDirectory } from "./file-system/make-directory.js";
import { openNodeFile } from "./file-system/node-file.js";
import { syncDirectory } from "./file-system/sync-directory.js";
import { ThreadQuota } from "./file-system/thread-quota.js";

const poolThreads = Number(process.env.UV_THREADPOOL_SIZE) || 4;
const quota = new ThreadQuota(Math.max(1, Math.floor(poolThreads / 2)));

/**
 * The `FileSystem` implementation on `node:fs`.
 *
 * On Linux, `durableWrites` uses `O_DSYNC`, so one thread pool task both writes and syncs. On other
 * platforms each write is followed by an fsync (`F_FULLFSYNC` on macOS).
 *
 * Operations with `mayHang` share half of the thread pool.
 *
 * `lock()` detects a dead owner by its pid and start time within one pid namespace, and by a Unix
 * socket in the directory between Linux containers. On Linux a terminated worker's lock is free. Up
 * to 16 unconfirmed claims of killed processes remain until a lock is confirmed.
 */
export const nodeFileSystem: FileSystem = {
  open: (path, options) =>
    options.mayHang === true
      ? quota.run(path, async () => quota.wrap(path, await openNodeFile(path, options)))
      : openNodeFile(path, options),
  stat: (path, options) =>
    options?.mayHang === true ? quota.run(path, () => statPath(path)) : statPath(path),
  getSpace: async (path) => {
    const { bsize, blocks, bavail } = await statfs(path);
    return { totalBytes: blocks * bsize, freeBytes: bavail * bsize };
  },
  readDirectory: async (path) =>
    (await callForValue<string[]>((done) => readdir(path, done))).sort(),
  rename: (from, to) => callVoid((done) => rename(from, to, done)),
  remove: (path) => callVoid((done) => unlink(path, done)),
  makeDirectory,
  syncDirectory,
  lock: lockDirectory,
};

/**
 * Like {@link nodeFileSystem}, but file operations block the thread (see {@link openBlockingFile}).
 * Directory operations stay asynchronous.
 */
export const blockingFileSystem: FileSystem = { ...nodeFileSystem, open: openBlockingFile };
