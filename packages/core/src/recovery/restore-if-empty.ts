import { ifMissing } from "@octopii/common";
import { createDataDirectory, type StorageContext } from "../disk/open-storage.js";
import { identityFile } from "../storage/directory/identity-file.js";
import { restoreInto } from "./restore-backup.js";

/**
 * The replayed state. While it exists without `node.json`, the other files are its partial copy.
 */
const replayedFile = "restoring.backup";

/** Implements `BackupHost.restoreIfEmpty`. */
export async function restoreIfEmpty<Info>(
  context: StorageContext,
  write: (path: string, stateDirectory: string) => Promise<Info | null>,
): Promise<Info | null> {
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
  let info: Info | null = null;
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
        info = await write(path, `${config.directory}/state`);
        if (info !== null) await restoreInto(context, path);
      }
    } finally {
      await lock.release();
    }
  }
  if (!(await list("")).includes(identityFile)) return info;
  for (const name of await list(""))
    if (name.startsWith(replayedFile)) await fileSystem.remove(`${config.directory}/${name}`);
  return info;
}
