import { once } from "node:events";
import { readdir, stat } from "node:fs/promises";
import type { FileSystem } from "@octopii/interfaces";
import { errnoCode } from "./callbacks.ts";

type Page = NonNullable<Parameters<FileSystem["readDirectory"]>[1]>;

/** A directory up to this size is read at once. Most file systems count bytes, and ZFS names. */
const maxSmallSize = 64 * 1024;

/** The permission model of Node.js can forbid threads, and a container can run out of them. */
const noThreadCode = /^ERR_(ACCESS_DENIED|WORKER_INIT_FAILED)$/;

/**
 * Holds at most two pages of names. It is text, so that a bundler needs no second entry point.
 *
 * Only `opendir()` reads a directory in pieces. If a file system reports no entry types, as NFS
 * may, even its asynchronous form calls `lstatSync()` for each name. That would cost a round trip
 * each, and fail for a file that has just been renamed. The scan needs no types, so it replaces
 * that function. It has its own thread, so the application's `node:fs` stays as it is.
 */
const scanSource = `
const { parentPort, workerData: { path, after, limit } } = require("node:worker_threads");
const fs = require("node:fs");
fs.lstatSync = () => ({});
const directory = fs.opendirSync(path, { bufferSize: 256 });
const names = [];
let highest = null;
try {
  for (let entry = directory.readSync(); entry !== null; entry = directory.readSync()) {
    if (entry.name <= after || (highest !== null && entry.name > highest)) continue;
    names.push(entry.name);
    if (names.length < 2 * limit) continue;
    names.sort();
    names.length = limit;
    highest = names.at(-1);
  }
} finally {
  directory.closeSync();
}
parentPort.postMessage(names.sort().slice(0, limit));
`;

/** Implements {@link FileSystem.readDirectory}. */
export async function readDirectory(path: string, page?: Page): Promise<string[]> {
  if (page === undefined) return (await readdir(path)).sort();
  const { size } = await stat(path);
  // Windows and SMB report 0 for every directory.
  if (size === 0 || size > maxSmallSize) {
    try {
      return await scanInWorker(path, page);
    } catch (error) {
      if (!noThreadCode.test(String(errnoCode(error)))) throw error;
    }
  }
  const names = (await readdir(path)).filter((name) => name > page.after);
  return names.sort().slice(0, page.limit);
}

async function scanInWorker(path: string, page: Page): Promise<string[]> {
  const threads = await import("node:worker_threads");
  const worker = new threads.Worker(scanSource, {
    eval: true,
    workerData: { path, ...page },
    // The application's preloaded modules must not run again.
    execArgv: [],
    env: {},
    resourceLimits: { maxYoungGenerationSizeMb: 4 },
  });
  const [names] = await once(worker, "message");
  return names;
}
