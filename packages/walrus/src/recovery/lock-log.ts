import type { FileLock, FileSystem } from "@octopii/interfaces";
import { ioError, isWalrusError, WalrusError } from "../errors.js";

/**
 * Takes a provisional lock on a log's directory.
 * @param prepare - runs before locking.
 * @throws {WalrusError} `OCTOPII_WALRUS_LOCKED`, `_IO_FAILED`
 */
export async function lockLog(
  fileSystem: FileSystem,
  directory: string,
  prepare: () => Promise<void>,
): Promise<FileLock> {
  try {
    await prepare();
    return await fileSystem.lock(directory);
  } catch (error) {
    if (isWalrusError(error)) throw error;
    if (!(error instanceof Error && "code" in error && error.code === "ELOCKED"))
      throw ioError("lock the directory", directory, error);
    throw new WalrusError(
      "OCTOPII_WALRUS_LOCKED",
      `The log cannot be opened: ${error.message.replace(/^ELOCKED: |\.$/g, "")}.`,
      {
        cause: error,
      },
    );
  }
}
