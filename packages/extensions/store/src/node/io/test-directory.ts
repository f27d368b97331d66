import { mkdtempSync, readdirSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { getErrorCode } from "@octopii/common";
import { tryRemoveSync } from "@octopii/system";

let directory: string | undefined;

/**
 * Returns this process's temporary directory, which is removed when it exits. Test runners often
 * kill their workers, so the first call also removes the directories of processes that have ended.
 */
export function getTestDirectory(): string {
  if (directory !== undefined) return directory;
  for (const name of readdirSync(tmpdir())) {
    const pid = /^octopii-test-data-(\d+)-/.exec(name)?.[1];
    if (pid !== undefined && hasEnded(Number(pid))) tryRemoveSync(join(tmpdir(), name));
  }
  directory = mkdtempSync(join(tmpdir(), `octopii-test-data-${process.pid}-`));
  process.once("exit", tryRemoveSync.bind(null, directory));
  return directory;
}

function hasEnded(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch (error) {
    return getErrorCode(error) === "ESRCH";
  }
}
