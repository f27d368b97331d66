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
import { inputError } from "../errors.ts";

export const isRoot = (): boolean => process.geteuid?.() === 0;

/**
 * The tolerance when a file's mtime is compared with this machine's clock. File times are coarse,
 * and a file server has its own clock.
 */
const clockSlackMs = 5_000;

/** If root has created this open file in another user's directory, gives it to that user. */
export function giveOpenFileToDirectoryOwner(descriptor: number, path: string): void {
  const { uid, gid } = statSync(dirname(path));
  if (isRoot() && uid !== 0 && fstatSync(descriptor).uid === 0) fchownSync(descriptor, uid, gid);
}

/**
 * Like {@link giveOpenFileToDirectoryOwner}, for a closed file or a directory. It leaves a file
 * that is older than `startedAt` unchanged, because the directory's owner could have renamed
 * another of root's files to `path` in order to gain access to it.
 * @param startedAt - The wall time just before `path` was written.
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
 * Throws if root runs a command on another user's directory. That user's node could not read the
 * private files that root would create there, and would fail to start.
 * @param mayCreate - Accepts a directory that does not exist yet. Without it, the owner of the
 *   closest existing parent is checked.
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
  throw inputError(
    `${path} belongs to user ${uid}, who could not read the files that root would create in it. Nothing was changed. Run the command as that user (sudo -u '#${uid}' octopii ...), or give the directory to root if the node runs as root.`,
  );
}

/**
 * Returns the user who would own a file that this process creates in `directory`. On some mounts,
 * such as NFS with root_squash, root's files belong to another user.
 */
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
