import { ifMissing, sleep } from "@octopii/common";
import { identityFile } from "../../storage/directory/identity-file.js";
import { CoreError } from "../../types/errors.js";
import type { BackupConfig } from "../../types/node-options.js";
import { createDataDirectory } from "../disk/open-storage.js";
import type { NodeContext } from "../node-context.js";
import { findNewestHistory, HistoryObjects, listHistories } from "./backup-objects.js";
import { limitOperations } from "./limit-operations.js";
import { unreadableError } from "./list-backups.js";
import { describeDestination, openDestination } from "./open-destination.js";
import { replayBackup } from "./replay-backup.js";
import { restoreInto } from "./restore-backup.js";

/**
 * The replayed state. While it exists without `node.json`, the other files are its partial copy.
 */
const replayedFile = "restoring.backup";

/**
 * Fills the empty data directory of a single node from the newest history of its cluster, and marks
 * that history as superseded. It can be repeated after a crash.
 * @throws {CoreError} `BACKUP_INVALID`, or `STATE_MACHINE_MISMATCH`.
 */
export async function restoreIfEmpty(
  context: NodeContext,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<void> {
  const { config, dependencies } = context;
  const { fileSystem } = dependencies;
  const list = (folder: string): Promise<string[]> =>
    fileSystem.readDirectory(`${config.directory}${folder}`).catch(ifMissing([]));
  const isEmpty = async (): Promise<boolean> => {
    const names = await list("");
    if (names.includes(identityFile)) return false;
    return (
      names.includes(replayedFile) || !(await createDataDirectory(context).quarantine.hasFiles())
    );
  };
  if (await isEmpty()) {
    await fileSystem.makeDirectory(config.directory);
    const lock = await fileSystem.lock(config.directory);
    try {
      await lock.confirm();
      // Another process may have restored the directory before the lock was free.
      if (await isEmpty()) {
        for (const folder of ["/log", "/snapshots"]) {
          const names = await list(folder);
          for (const name of names) await fileSystem.remove(`${config.directory}${folder}/${name}`);
        }
        await restoreNewest(context, options, signal);
      }
    } finally {
      await lock.release();
    }
  }
  if (!(await list("")).includes(identityFile)) return;
  for (const name of await list(""))
    if (name.startsWith(replayedFile)) await fileSystem.remove(`${config.directory}/${name}`);
}

async function restoreNewest(
  context: NodeContext,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<void> {
  const { config, dependencies } = context;
  const { clock, scheduler, fileSystem, random, logger, stateMachine } = dependencies;
  const source = describeDestination(options);
  const unreadable = (cause: unknown): never => {
    signal.throwIfAborted();
    throw unreadableError(options, cause);
  };
  const path = `${config.directory}/${replayedFile}`;
  const refuse = async (problem: string): Promise<never> => {
    // The file is not encrypted, and "octopii restore" needs an empty directory.
    await fileSystem.remove(path);
    const message = `Node ${config.id} does not restore from ${source}, because ${problem}`;
    throw new CoreError("OCTOPII_CORE_BACKUP_INVALID", message, { details: { path: source } });
  };
  const objects = await openNewestHistory(context, options, signal).catch(unreadable);
  if (objects === null) return logger.warn({ source }, "Found no backup; starting without data");
  // Changes if the old node writes, or if another new node takes over first.
  const readActivity = async (): Promise<string> => {
    const histories = await listHistories(objects.destination);
    const newest = histories.findLast(({ cluster }) => cluster === config.cluster);
    return [newest?.name, (await objects.findEnd())?.index, await objects.isSuperseded()].join();
  };
  const activity = await readActivity().catch(unreadable);
  const quietAt = clock.now() + options.maxLagMs;
  const replay = {
    clusterId: objects.clusterId,
    createStateMachine: () => stateMachine,
    signal,
    stateDirectory: `${config.directory}/state`,
  };
  const info = await replayBackup(options, path, replay, { fileSystem, random, scheduler });
  if (info.members.length !== 1 || info.members[0] !== config.id)
    await refuse(
      `its newest history has the members ${info.members.join(", ")}. If they still run, let this node join them. Otherwise use "octopii restore".`,
    );
  await sleep(scheduler, Math.max(0, Math.ceil(quietAt - clock.now())), signal);
  if ((await readActivity().catch(unreadable)) !== activity)
    await refuse("another node is still writing to it. Stop that node first.");
  await objects.markSuperseded().catch(unreadable);
  await restoreInto(context, path);
  const { createdAt: time, revision, problems } = info;
  logger.warn({ source, time, revision, problems }, "Restored the data directory from the backup");
}

async function openNewestHistory(
  { config, dependencies }: NodeContext,
  options: BackupConfig,
  signal: AbortSignal,
): Promise<HistoryObjects | null> {
  const { fileSystem, random, scheduler } = dependencies;
  // A volume that is not mounted must not look like a backup without data.
  if (isDirectory(options.destination))
    await fileSystem.stat(options.destination, { mayHang: true });
  const opened = await openDestination(options, { fileSystem, random });
  const destination = limitOperations(opened, scheduler, signal);
  const histories = await listHistories(destination);
  const newest = await findNewestHistory(
    destination,
    histories.filter(({ cluster }) => cluster === config.cluster),
  );
  return newest === undefined ? null : new HistoryObjects(destination, newest.clusterId);
}

const isDirectory = (destination: BackupConfig["destination"]): destination is string =>
  typeof destination === "string" && !destination.includes("://");
