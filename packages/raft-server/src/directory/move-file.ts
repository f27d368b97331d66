import { getErrorCode, getErrorMessage, ifMissing } from "@octopii/common";
import type { FileSystem } from "@octopii/interfaces";
import { RaftServerError } from "../errors.ts";

interface Move {
  /** The folder that has the file. */
  readonly from: string;
  readonly to: string;
  readonly name: string;
  /** A path on the file system of `to`, which holds the copy until it is complete. */
  readonly temporary: string;
}

const chunkBytes = 1024 * 1024;

/**
 * Moves a file or a symbolic link, and replaces one of that name. The caller then syncs both
 * folders.
 *
 * A folder of the data directory may be a link to another disk, or a mount, and a rename cannot
 * leave it. The file is then copied, and removed only when the copy is durable. After a crash it
 * exists in one folder or in both, and the move can be repeated.
 * @throws {RaftServerError} `DIRECTORY_UNUSABLE` if the copy fails. The original is kept.
 */
export async function moveFile(fileSystem: FileSystem, move: Move): Promise<void> {
  const { from, to, name, temporary } = move;
  const [source, target] = [`${from}/${name}`, `${to}/${name}`];
  try {
    return await fileSystem.rename(source, target);
  } catch (error) {
    if (getErrorCode(error) !== "EXDEV") throw error;
  }
  const { isSymbolicLink, size, permissions } = await fileSystem.stat(source, {
    followLinks: false,
  });
  await fileSystem.remove(temporary).catch(ifMissing(undefined));
  try {
    const link = isSymbolicLink ? await fileSystem.readSymbolicLink?.(source) : undefined;
    if (link === undefined) await copyFile(fileSystem, source, temporary, permissions);
    else await fileSystem.makeSymbolicLink?.(link, temporary);
  } catch (cause) {
    // Report the original error, not a failure to clean up.
    await fileSystem.remove(temporary).catch(() => undefined);
    const message = `Cannot copy ${source} (${size} bytes) from its disk to ${to}: ${getErrorMessage(cause)}. Nothing was lost. Make room there for the files of ${from}, or fix that error, and start the node again.`;
    throw new RaftServerError("OCTOPII_RAFT_SERVER_DIRECTORY_UNUSABLE", message, { cause });
  }
  await fileSystem.rename(temporary, target);
  await fileSystem.syncDirectory(to);
  await fileSystem.remove(source);
}

async function copyFile(
  fileSystem: FileSystem,
  from: string,
  to: string,
  permissions: number,
): Promise<void> {
  const source = await fileSystem.open(from, { mode: "read" });
  try {
    const target = await fileSystem.open(to, { mode: "create", permissions });
    try {
      const buffer = new Uint8Array(chunkBytes);
      for (let position = 0; ; position += chunkBytes) {
        const length = await source.read(buffer, position);
        if (length > 0) await target.write([buffer.subarray(0, length)], position);
        if (length < chunkBytes) break;
      }
      await target.sync();
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}
