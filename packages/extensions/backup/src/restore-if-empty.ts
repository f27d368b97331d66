import { sleep } from "@octopii/common";
import { CoreError } from "@octopii/core";
import type { BackupHost } from "@octopii/core/embedding";
import { createHead, createId, encodeHead, fingerprintKey } from "./backup-head.js";
import { HistoryObjects, listHistories, readHead } from "./backup-objects.js";
import { unreadableError } from "./list-backups.js";
import { describeDestination, openDestination } from "./open-destination.js";
import type { BackupConfig } from "./options.js";
import { type ReplayInfo, replayBackup } from "./replay-backup.js";

/**
 * Fills the empty data directory of a single node from the newest history of its cluster, and marks
 * that history as superseded. It can be repeated after a crash.
 * @throws {CoreError} `BACKUP_INVALID`, or `STATE_MACHINE_MISMATCH`.
 */
export async function restoreIfEmpty(
  host: BackupHost,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<void> {
  const info = await host.restoreIfEmpty((path, stateDirectory) =>
    takeOverNewest(host, options, { path, stateDirectory, signal }),
  );
  if (info === null) return;
  const { createdAt: time, revision, problems } = info;
  const fields = { source: describeDestination(options), time, revision, problems };
  host.dependencies.logger.warn(fields, "Restored the data directory from the backup");
}

/** Writes the newest state to `path`, and supersedes its history. Returns null if there is none. */
async function takeOverNewest(
  host: BackupHost,
  options: BackupConfig,
  { path, stateDirectory, signal }: { path: string; stateDirectory: string; signal: AbortSignal },
): Promise<ReplayInfo | null> {
  const { clock, scheduler, fileSystem, random, logger, stateMachine } = host.dependencies;
  const source = describeDestination(options);
  const unreadable = (cause: unknown): never => {
    signal.throwIfAborted();
    throw unreadableError(options, cause);
  };
  const refuse = async (problem: string): Promise<never> => {
    // The file is not encrypted, and "octopii restore" needs an empty directory.
    await fileSystem.remove(path);
    const message = `Node ${host.id} does not restore from ${source}, because ${problem}`;
    throw new CoreError("OCTOPII_CORE_BACKUP_INVALID", message, { details: { path: source } });
  };
  const objects = await openNewestHistory(host, options, signal).catch(unreadable);
  if (objects === null) {
    logger.warn({ source }, "Found no backup; starting without data");
    return null;
  }
  const stored = await readHead(objects.destination).catch(unreadable);
  const quietAt = clock.now() + options.maxLagMs;
  const replay = {
    history: objects.history,
    createStateMachine: () => stateMachine,
    signal,
    stateDirectory,
  };
  const info = await replayBackup(options, path, replay, { fileSystem, random, scheduler });
  if (info.members.length !== 1 || info.members[0] !== host.id)
    await refuse(
      `its newest history has the members ${info.members.join(", ")}. If they still run, let this node join them. Otherwise use "octopii restore".`,
    );
  await sleep(scheduler, Math.max(0, Math.ceil(quietAt - clock.now())), signal);
  const head = createHead(stored?.head ?? null, {
    history: createId(random),
    cluster: host.cluster,
    clusterId: 0,
    key: fingerprintKey(options.publicKey),
    lease: "held",
    writer: { nonce: 0, index: 0 },
  });
  const claimed = objects.destination.putHead(encodeHead(head), stored?.version ?? null);
  if ((await claimed.catch(unreadable)) === null)
    await refuse("another node is still writing to it. Stop that node first.");
  return info;
}

async function openNewestHistory(
  host: BackupHost,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<HistoryObjects | null> {
  const { fileSystem, random, scheduler } = host.dependencies;
  // A volume that is not mounted must not look like a backup without data.
  if (isDirectory(options.destination))
    await fileSystem.stat(options.destination, { mayHang: true });
  const destination = await openDestination(options, { fileSystem, random, scheduler }, signal);
  const newest = (await listHistories(destination)).at(-1);
  return newest === undefined ? null : new HistoryObjects(destination, newest);
}

const isDirectory = (destination: BackupConfig["destination"]): destination is string =>
  typeof destination === "string" && !destination.includes("://");
