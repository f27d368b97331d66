import { getErrorCode, getErrorMessage } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import {
  type DirectoryIdentity,
  identityFile,
  readIdentity,
  writeIdentity,
} from "../directory/identity-file.ts";
import type { StorageOptions } from "../directory/storage-context.ts";
import { isRaftServerError, mismatchError, RaftServerError } from "../errors.ts";

/**
 * Atomically replaces the authorities that a stopped member's directory has recorded. The directory
 * keeps its cluster ID, so the members of another cluster still reject it.
 * @throws {RaftServerError} `DATA_DIRECTORY_MISMATCH` or `DIRECTORY_UNUSABLE`.
 */
export async function adoptAuthorities(
  options: StorageOptions,
  authorities: readonly string[],
  fileSystem: FileSystem,
): Promise<void> {
  const { directory } = options;
  const logPath = `${directory}/log`;
  try {
    // Taking the lock creates files, so a wrong path is refused before that.
    await readOwnIdentity(options, fileSystem);
    await fileSystem.makeDirectory(logPath);
    const lock = await fileSystem.lock(logPath);
    try {
      // A node that was still closing may have changed the file since the first read.
      const identity = await readOwnIdentity(options, fileSystem);
      await lock.confirm();
      await writeIdentity(fileSystem, directory, { ...identity, authorities });
    } finally {
      await lock.release();
    }
  } catch (cause) {
    if (isRaftServerError(cause)) throw cause;
    const remedy =
      getErrorCode(cause) === "ELOCKED"
        ? "Stop the node first"
        : "Make the directory writable for this user, and try again";
    const message = `Cannot adopt the secret in ${directory}: ${getErrorMessage(cause).replace(/\.$/, "")}. ${remedy}.`;
    throw new RaftServerError("OCTOPII_RAFT_SERVER_DIRECTORY_UNUSABLE", message, { cause });
  }
}

async function readOwnIdentity(
  { cluster, id, directory }: StorageOptions,
  fileSystem: FileSystem,
): Promise<DirectoryIdentity> {
  const identity = await readIdentity(fileSystem, directory);
  if (identity === null || identity === "corrupt")
    throw mismatchError(
      `${directory}/${identityFile} is ${identity ?? "missing"}, so it records no secret to replace. Check the path and the mount. If they are right, start the node so that the leader repairs it.`,
    );
  if (identity.cluster !== cluster || identity.nodeId !== id)
    throw mismatchError(
      `${directory} belongs to node ${identity.nodeId} of cluster ${identity.cluster}, not to node ${id} of cluster ${cluster}. Use that node's options.`,
    );
  return identity;
}
