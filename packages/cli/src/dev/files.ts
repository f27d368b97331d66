import {
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { isRoot } from "../ownership.js";

/**
 * Replaces a file atomically, so that a reader sees either the old or the new text. Creates its
 * directory. A replaced file keeps its owner and mode, so that its readers keep their access.
 * @param mode - The mode of a new file.
 */
export function writeFileAtomic(path: string, text: string, mode: number): void {
  makePrivateDirectory(dirname(path));
  const old = statSync(path, { throwIfNoEntry: false });
  const temporary = `${path}.new`;
  // The owner of the directory could have put a symbolic link there.
  rmSync(temporary, { force: true });
  const descriptor = openSync(temporary, "wx", mode);
  try {
    const own = fstatSync(descriptor);
    const isForeign = old !== undefined && (old.uid !== own.uid || old.gid !== own.gid);
    // Only root can give a file away, and a world-readable one works with any owner.
    if (isForeign && (isRoot() || (old.mode & 0o004) === 0))
      fchownSync(descriptor, old.uid, old.gid);
    if (old !== undefined) fchmodSync(descriptor, old.mode & 0o777);
    writeFileSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
  renameSync(temporary, path);
}

/**
 * Creates a directory and any missing parents with mode 0700. Node's recursive `mkdir` loops
 * forever on file systems such as `/proc`, which report ENOENT although the parent exists.
 * @param onCreated - Called for each new directory, outermost first.
 */
export function makePrivateDirectory(path: string, onCreated?: (path: string) => void): void {
  if (makeOne(path, onCreated)) return;
  const parent = dirname(path);
  if (parent !== path) makePrivateDirectory(parent, onCreated);
  if (!makeOne(path, onCreated))
    throw Object.assign(new Error(`ENOENT: cannot create ${path}`), { code: "ENOENT", path });
}

/** @returns False if the parent directory is missing. */
function makeOne(path: string, onCreated?: (path: string) => void): boolean {
  try {
    mkdirSync(path, { mode: 0o700 });
    onCreated?.(path);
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
