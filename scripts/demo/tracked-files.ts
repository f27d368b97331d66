import { execFileSync } from "node:child_process";
import { lstatSync, readFileSync, readlinkSync } from "node:fs";
import { join } from "node:path";

/** A file's repository-relative path, with forward slashes, and its contents. */
export interface TrackedFile {
  readonly path: string;
  readonly bytes: Uint8Array;
}

/**
 * Reads every tracked file from the working tree, in git's order. The contents of a symbolic link
 * are its target path.
 */
export function readTrackedFiles(root: string): TrackedFile[] {
  const listing = execFileSync("git", ["ls-files", "-z"], {
    cwd: root,
    encoding: "utf8",
    maxBuffer: 256 * 1024 * 1024,
  });
  return listing
    .split("\0")
    .filter((path) => path !== "")
    .flatMap((path) => {
      const bytes = read(join(root, path));
      return bytes === null ? [] : [{ path, bytes }];
    });
}

/** Returns null for a deleted file and for a submodule. */
function read(path: string): Uint8Array | null {
  const stats = lstatSync(path, { throwIfNoEntry: false });
  if (stats?.isSymbolicLink()) return Buffer.from(readlinkSync(path));
  return stats?.isFile() ? readFileSync(path) : null;
}
