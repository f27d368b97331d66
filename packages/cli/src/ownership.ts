import { existsSync, lchownSync, lstatSync, mkdtempSync, rmdirSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { CliError } from "./errors.js";

export const isRoot = (): boolean => process.geteuid?.() === 0;

/** If root has created `path` in another user's directory, makes that user its owner. */
export function giveToDirectoryOwner(path: string): void {
  const { uid, gid } = statSync(dirname(path));
  if (isRoot() && uid !== 0 && lstatSync(path).uid === 0) lchownSync(path, uid, gid);
}

/**
 * Keeps root from creating private files among another user's data, which would stop that user's
 * node from starting.
 * @param mayCreate - Lets root create a missing directory for itself. Otherwise such a directory
 *   counts as its closest existing parent.
 * @throws `OCTOPII_CLI_INVALID_INPUT`
 */
export function validateDirectoryOwner(
  directory: string,
  { mayCreate = false }: { readonly mayCreate?: boolean } = {},
): void {
  if (!isRoot() || (mayCreate && !existsSync(directory))) return;
  let path = resolve(directory);
  while (!existsSync(path) && dirname(path) !== path) path = dirname(path);
  const { uid } = statSync(path);
  if (uid === 0 || (findOwnerOfNewFiles(path) ?? uid) === uid) return;
  const message = `${path} belongs to user ${uid}, who could not read the files that root would create in it. Nothing was changed. Run the command as that user (sudo -u '#${uid}' octopii ...), or give the directory to root if the node runs as root.`;
  throw new CliError("OCTOPII_CLI_INVALID_INPUT", message);
}

/** Some mounts, such as NFS with root_squash, give root's files to another user. */
function findOwnerOfNewFiles(directory: string): number | null {
  try {
    const probe = mkdtempSync(join(directory, ".owner-"));
    const { uid } = statSync(probe);
    rmdirSync(probe);
    return uid;
  } catch {
    // The command cannot write here either, and reports why.
    return null;
  }
}
