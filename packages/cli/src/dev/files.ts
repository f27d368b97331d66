import { mkdirSync, readFileSync, renameSync, statSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";

/**
 * Replaces a file atomically, so that a reader sees either the old or the new text. Creates its
 * directory.
 */
export function writeFileAtomic(path: string, text: string, mode: number): void {
  makePrivateDirectory(dirname(path));
  const temporary = `${path}.new`;
  writeFileSync(temporary, text, { mode });
  renameSync(temporary, path);
}

/**
 * Creates a directory and any missing parents with mode 0700. Node's recursive `mkdir` loops
 * forever on file systems such as `/proc`, which report ENOENT although the parent exists.
 */
export function makePrivateDirectory(path: string): void {
  if (makeOne(path)) return;
  const parent = dirname(path);
  if (parent !== path) makePrivateDirectory(parent);
  if (!makeOne(path))
    throw Object.assign(new Error(`ENOENT: cannot create ${path}`), { code: "ENOENT", path });
}

/** @returns False if the parent directory is missing. */
function makeOne(path: string): boolean {
  try {
    mkdirSync(path, { mode: 0o700 });
    return true;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    if (code === "ENOENT") return false;
    if (code === "EEXIST" && statSync(path).isDirectory()) return true;
    throw error;
  }
}

/** Returns the text of a file, or null if the file does not exist. */
export function readIfExists(path: string): string | null {
  try {
    return readFileSync(path, "utf8");
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}
