import type { FileSystem } from "@octopii/interfaces";
import { createLocalError, getSystemCode } from "../error-details.js";
import { createStorageError } from "./storage-error.js";

/**
 * Checks that a file may be published at `path`.
 * @returns the permission bits that the file may have: those of the file it replaces, or all.
 * @throws {LaneError} `EXISTS`, `NAME_INVALID`, `STORAGE_FAILED`
 */
export async function checkDestination(
  fileSystem: FileSystem,
  path: string,
  replace: boolean,
): Promise<number> {
  const stats = await fileSystem.stat(path).catch((cause: unknown) => {
    const code = getSystemCode(cause);
    if (code === "ENOENT") return null;
    if (code !== "ENAMETOOLONG" && code !== "EILSEQ")
      throw createStorageError(path, "check for", cause);
    throw createLocalError(
      "OCTOPII_LANE_NAME_INVALID",
      `The file system cannot store the name ${path} (${code}). Choose another name.`,
      `the receiver's file system cannot store the name (${code})`,
      { cause },
    );
  });
  if (stats === null) return 0o777;
  if (replace && stats.isFile) return stats.permissions;
  throw createLocalError(
    "OCTOPII_LANE_EXISTS",
    stats.isFile
      ? `${path} already exists. Choose another path or set the 'replace' option.`
      : `${path} already exists and is not a regular file. Choose another path.`,
    "a file with that name already exists",
  );
}
