/*
 * Windows refuses to replace a file that any process has open, even for a stat(). Virus scanners
 * and indexers also block renaming, removing and opening, and a removed file can keep its name
 * until its last handle closes. These refusals are brief, but one of them would stop a node. The
 * packages therefore use these functions instead of those of `node:fs`, which biome.json enforces.
 *
 * A retry cannot help a caller that holds the handle itself. Close a file before replacing it.
 */

import {
  chmodSync,
  lstatSync,
  renameSync as nodeRenameSync,
  rmSync as nodeRmSync,
  unlinkSync as nodeUnlinkSync,
  type RmOptions,
} from "node:fs";
import { rename as nodeRename, rm as nodeRm, unlink as nodeUnlink } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { getBackoffMs } from "@octopii/common";
import { errnoCode } from "./callbacks.ts";

/** About 5 s in total. A missing permission has the same codes, and is reported that much later. */
const maxRetries = 56;
const maxDelayMs = 100;

/** Returns the delay before the next attempt, or throws `error` if there is to be none. */
function getRetryDelayMs(error: unknown, retries: number): number {
  const isBusy = /^E(PERM|BUSY|ACCES|NOTEMPTY)$/.test(errnoCode(error) ?? "");
  if (process.platform !== "win32" || !isBusy) throw error;
  if (retries < maxRetries) return getBackoffMs(retries, 1, maxDelayMs);
  if (error instanceof Error)
    error.message += " (close the programs that have it open, and check its permissions)";
  throw error;
}

/** Runs a file operation. On Windows, repeats it while an open handle may be blocking it. */
export function retryWhileBusy<Value>(
  operation: () => Promise<Value>,
  retries = 0,
): Promise<Value> {
  if (process.platform !== "win32") return operation();
  return operation().catch(async (error: unknown) => {
    await sleep(getRetryDelayMs(error, retries));
    return retryWhileBusy(operation, retries + 1);
  });
}

function retryWhileBusySync(operation: () => void): void {
  for (let retries = 0; ; retries++) {
    try {
      return operation();
    } catch (error) {
      const delayMs = getRetryDelayMs(error, retries);
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, delayMs);
    }
  }
}

/** Node's `rename`, with retries. Replaces a read-only file on Windows too. */
export function rename(from: string, to: string): Promise<void> {
  if (process.platform !== "win32") return nodeRename(from, to);
  return retryWhileBusy(() =>
    nodeRename(from, to).catch((error: unknown) => replaceReadOnlyFile(from, to, error)),
  );
}

/** Rethrows `refusal` unless `to` is a read-only file. The file stays read-only if this fails. */
function replaceReadOnlyFile(from: string, to: string, refusal: unknown): void {
  if (process.platform !== "win32" || errnoCode(refusal) !== "EPERM") throw refusal;
  const stats = lstatSync(to, { throwIfNoEntry: false });
  if (!stats?.isFile() || (stats.mode & 0o200) !== 0) throw refusal;
  chmodSync(to, stats.mode | 0o200);
  try {
    nodeRenameSync(from, to);
  } catch (error) {
    chmodSync(to, stats.mode);
    throw error;
  }
}

/** Like {@link rename}, with retries that block the thread. */
export function renameSync(from: string, to: string): void {
  retryWhileBusySync(() => {
    try {
      nodeRenameSync(from, to);
    } catch (error) {
      replaceReadOnlyFile(from, to, error);
    }
  });
}

/** Node's `unlink`, with retries. */
export function unlink(path: string): Promise<void> {
  return retryWhileBusy(() => nodeUnlink(path));
}

/** Node's `rm`, with retries. */
export function rm(path: string, options?: RmOptions): Promise<void> {
  return retryWhileBusy(() => nodeRm(path, options));
}

/** Node's `rmSync`, with retries that block the thread. */
export function rmSync(path: string, options?: RmOptions): void {
  retryWhileBusySync(() => nodeRmSync(path, options));
}

/** Node's `unlinkSync`, with retries that block the thread. */
export function unlinkSync(path: string): void {
  retryWhileBusySync(() => nodeUnlinkSync(path));
}

/**
 * Removes a file or a tree if possible, for an exit or signal handler. This process may still have
 * the files open there, so waiting for Windows to release them would only block it.
 */
export function tryRemoveSync(path: string): void {
  try {
    // The retries are for files that another thread creates meanwhile.
    nodeRmSync(path, { recursive: true, force: true, maxRetries: 2 });
  } catch {
    // An error would end the process before its other cleanup.
  }
}
