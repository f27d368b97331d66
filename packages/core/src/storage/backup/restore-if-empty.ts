import { ifMissing } from "@octopii/common";
import { DataDirectory } from "@octopii/raft-server/internal";
import type { BackupHost } from "../../types/backup-extension.js";
import { createDirectoryOwner } from "../directory/directory-owner.js";
import type { StorageContext } from "../directory/recover-cluster.js";
import { restoreInto } from "./restore-backup.js";

/**
 * The replayed state. While it exists without `node.json`, the other files are its partial copy.
 */
const replayedFile = "restoring.backup";
const identityFile = "node.json";

/** Implements `BackupHost.restoreIfEmpty`. */
export async function restoreIfEmpty(
  context: StorageContext,
  write: Parameters<BackupHost["restoreIfEmpty"]>[0],
): Promise<void> {
  const { config, dependencies } = context;
  const { fileSystem } = dependencies;
  const directory = new DataDirectory(context, createDirectoryOwner(config));
  const list = (folder: string): Promise<string[]> =>
    fileSystem.readDirectory(`${config.directory}${folder}`).catch(ifMissing([]));
  const isEmpty = async (): Promise<boolean> => {
    const names = await list("");
    if (names.includes(identityFile)) return false;
    return names.includes(replayedFile) || !(await directory.quarantine.hasFiles());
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
        const path = `${config.directory}/${replayedFile}`;
        const { storageId } = directory.state;
        const result = await write(path, `${config.directory}/state`, storageId);
        if (result === "written") await restoreInto({ ...context, storageId }, path);
        if (result === "empty") await directory.claim();
      }
    } finally {
      await lock.release();
    }
  }
  if (!(await list("")).includes(identityFile)) return;
  for (const name of await list(""))
    if (name.startsWith(replayedFile)) await fileSystem.remove(`${config.directory}/${name}`);
}
