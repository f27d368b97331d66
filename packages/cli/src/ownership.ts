import {
  closeSync,
  constants,
  existsSync,
  fchownSync,
  fstatSync,
  mkdtempSync,
  openSync,
  rmdirSync,
  statSync,
} from "node:fs";
import { dirname, join, resolve } from "node:path";
import { CliError } from "./errors.js";

export const isRoot = (): boolean => process.geteuid?.() === 0;

/** File times are coarse, and a file server has its own clock. */
const clockSlackMs = 5_000;

/** If root has created this open file in another user's directory, gives it to that user. */
export function giveOpenFileToDirectoryOwner(descriptor: number, path: string): void {
  const { uid, gid } = statSync(dirname(path));
  if (isRoot() && uid !== 0 && fstatSync(descriptor).uid === 0) fchownSync(descriptor, uid, gid);
}

/**
 * Like {@link giveOpenFileToDirectoryOwner}, for a closed file or a directory. The directory's
 * owner could have renamed another file of root to `path`, so an older one stays with root.
 * @param startedAt - A wall time before `path` was written.
 */
export function giveToDirectoryOwner(path: string, startedAt: number): void {
  if (!isRoot()) return;
  const descriptor = openSync(path, constants.O_NOFOLLOW | constants.O_NONBLOCK);
  try {
    if (fstatSync(descriptor).mtimeMs >= startedAt - clockSlackMs)
      giveOpenFileToDirectoryOwner(descriptor, path);
  } finally {
    closeSync(descriptor);
  }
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
