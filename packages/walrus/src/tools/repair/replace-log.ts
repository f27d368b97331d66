import { readBytes, withFile, writeAndSync } from "../../files.ts";
import {
  isLogFileName,
  isTemporaryName,
  pendingRepairName,
  shutdownMarkerName,
  stagedSuffix,
} from "../../format/format.ts";
import type { LogDirectory } from "../../recovery/directory.ts";
import { removeIfExists } from "../../write/atomic-file.ts";
import { type NewLog, stageLog } from "./stage-log.ts";
import type { RepairReport } from "./types.ts";

const reportName = "report.json";

/**
 * Replaces the log in a locked directory, and moves the old files to a backup. The directory itself
 * is never renamed: it may be a mount point or a symbolic link, and it holds the lock.
 */
export async function replaceLog(
  log: LogDirectory,
  newLog: NewLog,
  findings: RepairReport,
): Promise<RepairReport> {
  const { fileSystem, directory } = log;
  const backup = await findBackup(log);
  const report = { ...findings, backup };
  try {
    await removeStaged(log);
    await stageLog(log, newLog);
    await fileSystem.makeDirectory(backup);
    await removeIfExists(fileSystem, `${backup}/${reportName}`);
    await writeAndSync(fileSystem, `${backup}/${reportName}`, "create", (file) =>
      file.write([Buffer.from(JSON.stringify(report, null, 2))], 0),
    );
    for (const path of [backup, directory]) await fileSystem.syncDirectory(path);
  } catch (error) {
    // Free the space, since the copy may have filled the disk. Report the original error.
    await removeStaged(log).catch(() => undefined);
    throw error;
  }
  // The commit point. During the swap, the directory could look like an empty or a shorter log.
  // While this file exists, opening therefore fails, and the next repair finishes the swap.
  await writeAndSync(
    fileSystem,
    `${directory}/${pendingRepairName}`,
    "create",
    async () => undefined,
  );
  await swapFiles(log, backup);
  return report;
}

/** Finishes a replacement that was interrupted after its commit point, and returns its report. */
export async function resumeReplacement(log: LogDirectory): Promise<RepairReport> {
  const backup = getBackupPath(log, await findLastBackupNumber(log));
  await swapFiles(log, backup);
  const path = `${backup}/${reportName}`;
  const bytes = await withFile(log.fileSystem, path, (file, size) =>
    readBytes(file, size, 0, path),
  );
  return { ...JSON.parse(new TextDecoder().decode(bytes)), backup };
}

/** Moves the old files out and the staged ones in. Can be repeated after a crash at any step. */
async function swapFiles({ fileSystem, directory }: LogDirectory, backup: string): Promise<void> {
  const install = (name: string): Promise<void> =>
    fileSystem.rename(
      `${directory}/${name}`,
      `${directory}/${name.slice(0, -stagedSuffix.length)}`,
    );
  await fileSystem.syncDirectory(directory);
  const names = await fileSystem.readDirectory(directory);
  // Old and new files have the same final names, so a repeated call could move new files into the
  // backup, over the old ones. The new shutdown marker is therefore installed first. While it is
  // still staged, all final names are old files. Afterwards, all are new.
  const marker = shutdownMarkerName + stagedSuffix;
  if (names.includes(marker)) {
    for (const name of names.filter(isLogFileName))
      await fileSystem.rename(`${directory}/${name}`, `${backup}/${name}`);
    for (const path of [backup, directory]) await fileSystem.syncDirectory(path);
    await install(marker);
    await fileSystem.syncDirectory(directory);
  }
  for (const name of names.filter(isTemporaryName))
    if (name.endsWith(stagedSuffix) && name !== marker) await install(name);
  await fileSystem.syncDirectory(directory);
  await fileSystem.remove(`${directory}/${pendingRepairName}`);
  await fileSystem.syncDirectory(directory);
}

async function removeStaged({ fileSystem, directory }: LogDirectory): Promise<void> {
  for (const name of (await fileSystem.readDirectory(directory)).filter(isTemporaryName))
    await fileSystem.remove(`${directory}/${name}`);
}

/** Returns the path for a new backup. Reuses that of an attempt that failed before moving files. */
async function findBackup(log: LogDirectory): Promise<string> {
  const last = await findLastBackupNumber(log);
  const isUsed =
    last === 0 ||
    (await log.fileSystem.readDirectory(getBackupPath(log, last))).some(isLogFileName);
  return getBackupPath(log, isUsed ? last + 1 : last);
}

async function findLastBackupNumber({ fileSystem, directory }: LogDirectory): Promise<number> {
  const names = await fileSystem.readDirectory(directory);
  return Math.max(
    0,
    ...names.flatMap((name) => /^repair-backup-(\d+)$/.exec(name)?.[1] ?? []).map(Number),
  );
}

function getBackupPath({ directory }: LogDirectory, number: number): string {
  return `${directory}/repair-backup-${number}`;
}
