import { hasTransportCode, objectOrEmpty, sleep } from "@octopii/common";
import { isClusterWorker, isDirectoryLocked, isRealFileSystem } from "@octopii/system";
import type { MemberContext, MemberLayer, Replica } from "./member.ts";

/** Covers pm2's 3 s before it stops the old worker, 15 s for its requests, and 8 s to close. */
const maxWaitMs = 30_000;
const pollMs = 100;

/**
 * Runs `listen` once another process has released the log and the address, or after `maxWaitMs`.
 * Only a worker of `node:cluster` waits, because a reload starts it before it stops the old one.
 *
 * The log comes first. Workers share a TCP port, so a worker that listened while it waited for the
 * log would take connections from the running node.
 * @param listen - Runs again while the address is in use. It must read the directory each time,
 *   because the other process may have changed it.
 */
export async function waitForPredecessor<T>(
  { config: { directory }, dependencies }: MemberContext,
  { signal, waitsForPredecessor = true }: MemberLayer<Replica>,
  logPath: string,
  listen: () => Promise<T>,
): Promise<T> {
  const { fileSystem, clock, scheduler, logger } = dependencies;
  if (!waitsForPredecessor || !isRealFileSystem(fileSystem) || !isClusterWorker()) return listen();
  const endsAt = clock.now() + maxWaitMs;
  for (let attempt = 1; clock.now() < endsAt; attempt++) {
    // If the lock cannot be read, opening the directory reports why.
    const isLocked = await isDirectoryLocked(logPath, false).catch(() => false);
    try {
      if (!isLocked) return await listen();
    } catch (error) {
      // If the log was never locked, the address belongs to another program, which will keep it.
      if (attempt === 1) throw error;
      if (!isAddressInUse(error) && !isAddressInUse(objectOrEmpty(error).cause)) throw error;
    }
    if (attempt === 1)
      logger.warn({ directory, maxWaitMs }, "Waiting for the previous process to close its node");
    await sleep(scheduler, pollMs, signal);
    signal?.throwIfAborted();
  }
  return listen();
}

const isAddressInUse = (error: unknown): boolean =>
  hasTransportCode(error, "OCTOPII_TRANSPORT_ADDRESS_IN_USE");
