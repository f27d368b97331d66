import { mkdirSync, writeFileSync } from "node:fs";
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { sleep } from "@octopii/common";
import type { Logger } from "@octopii/interfaces";
import { backgroundScheduler } from "@octopii/system";
import type { StoreDefinition } from "../../definition/definition.ts";
import { StoreError } from "../../definition/errors.ts";
import type { StoreNode } from "../store-node.ts";

/** The default of each timeout and lease under a debugger. It outlasts a pause at a breakpoint. */
export const debugTimeoutMs = 600_000;
const deletionPollMs = 200;

export const isDevelopment = (): boolean => process.env.NODE_ENV === "development";

/** Returns the definition with {@link debugTimeoutMs} as the default lease and timeout of jobs. */
export function extendJobTimeouts<D extends StoreDefinition>(definition: D): D {
  const jobs = Object.create(null);
  for (const [name, job] of Object.entries(definition.jobs)) {
    const given = typeof job === "function" ? { run: job } : job;
    jobs[name] = { leaseMs: debugTimeoutMs, timeoutMs: debugTimeoutMs, ...given };
  }
  return { ...definition, jobs };
}

/** Hides a directory from git, and so from the tools that scan or watch all unignored files. */
export function ignoreInGit(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    writeFileSync(join(directory, ".gitignore"), "*\n", { flag: "wx" });
  } catch {
    // The file exists, or the node's start reports that the directory is not writable.
  }
}

/**
 * Stops a node when its files are deleted or moved, because reads alone never touch the disk.
 * Resolves when the node has stopped.
 */
export async function stopOnDeletion(
  node: StoreNode,
  directory: string,
  logger: Logger,
): Promise<void> {
  const readInode = () =>
    stat(join(directory, "log")).then(
      ({ ino }) => ino,
      () => null,
    );
  const isRunning = () => node.cluster.status().role !== "stopped";
  // The node's open files keep this inode in use, so a new directory gets another one.
  const inode = await readInode();
  while (isRunning() && inode !== null && (await readInode()) === inode)
    await sleep(backgroundScheduler, deletionPollMs);
  if (!isRunning()) return;
  logger.warn({ directory }, "The data directory was deleted; closing its node");
  const error = new StoreError("OCTOPII_CLOSED", `${directory} was deleted. Start the node again.`);
  await node.close().catch(() => undefined);
  node.cluster.events.emit("node:stopped", { error });
}
