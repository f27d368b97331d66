import { existsSync, mkdtempSync, rmdirSync, statSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createUnavailableError, type StoreError } from "../../definition/errors.ts";

const getPath = (directory: string): string => join(directory, "production");

/**
 * Whether the rules of production apply to a data directory. Cron and sudo drop `NODE_ENV`, so a
 * script that they start would follow the rules of development, where any process may run the node.
 * A process in production therefore leaves a marker file, which counts like `NODE_ENV`.
 */
export const isProductionDirectory = (directory: string): boolean =>
  process.env.NODE_ENV === "production" || existsSync(getPath(directory));

/** Marks the directory if this process runs in production. */
export async function markIfProduction(directory: string): Promise<void> {
  if (process.env.NODE_ENV === "production" && !existsSync(getPath(directory)))
    await writeFile(getPath(directory), "");
}

/**
 * Returns an error if this process must not run the node of a production directory, because the
 * owner of the existing files could not use those that it creates.
 */
export function findUserConflict(directory: string): StoreError | undefined {
  const user = process.geteuid?.();
  if (user === undefined || !isProductionDirectory(directory)) return undefined;
  const owner = statSync(join(directory, "log"), { throwIfNoEntry: false })?.uid;
  if (owner === undefined || owner === user || owner === getOwnerOfNewFiles(directory))
    return undefined;
  return createUnavailableError(
    `The files of ${directory} belong to user ${owner}, so user ${user} may not run its node. Start the node as that user, or chown the files.`,
  );
}

/**
 * Returns the user who owns a file that this process creates. SMB, and NFS with squashed users,
 * give all files to one user, so comparing only the process's user would report a false conflict.
 */
function getOwnerOfNewFiles(directory: string): number | undefined {
  try {
    const probe = mkdtempSync(join(directory, "probe-"));
    const { uid } = statSync(probe);
    rmdirSync(probe);
    return uid;
  } catch {
    // A user who cannot create a file here cannot run the node either, and gets the conflict.
    return undefined;
  }
}
