import {
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  renameSync,
  rmSync,
  type Stats,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { giveOpenFileToDirectoryOwner, isRoot } from "./ownership.js";

/**
 * Replaces a file atomically, so that a reader sees either the old or the new text. Creates its
 * directory.
 * @param mode - The mode of a new file.
 * @param owner - With `previous`, a replaced file keeps its owner and mode, so that its readers
 *   keep their access. Otherwise, root gives the file to the owner of its directory, unless this
 *   is `caller`. With `Stats`, the file gets that owner and mode.
 */
export function writeFileAtomic(
  path: string,
  text: string,
  mode: number,
  owner: "previous" | "directory" | "caller" | Stats = "previous",
): void {
  makePrivateDirectory(dirname(path));
  const given = typeof owner === "object" ? owner : undefined;
  const old = owner === "previous" ? statReplacedFile(path) : given;
  const temporary = `${path}.new`;
  // The owner of the directory could have put a symbolic link there.
  rmSync(temporary, { force: true });
  const descriptor = openSync(temporary, "wx", mode);
  try {
    if (old !== undefined) copyOwnerAndMode(descriptor, old);
    else if (owner !== "caller") giveOpenFileToDirectoryOwner(descriptor, path);
    writeFileSync(descriptor, text);
  } finally {
    closeSync(descriptor);
  }
  renameSync(temporary, path);
}

/** Ignores a user's link to someone else's file, with which that user could choose the mode. */
export function statReplacedFile(path: string): Stats | undefined {
  const entry = lstatSync(path, { throwIfNoEntry: false });
  if (entry?.isSymbolicLink() !== true) return entry;
  const target = statSync(path, { throwIfNoEntry: false });
  return entry.uid === 0 || entry.uid === target?.uid ? target : undefined;
}

function copyOwnerAndMode(descriptor: number, { uid, gid, mode }: Stats): void {
  const own = fstatSync(descriptor);
  // Other users may be unable to change the owner, so they try only if a reader depends on it.
  const losesReader =
    (mode & 0o004) === 0 && (uid !== own.uid || (gid !== own.gid && (mode & 0o040) !== 0));
  if (isRoot() ? uid !== own.uid || gid !== own.gid : losesReader) fchownSync(descriptor, uid, gid);
  fchmodSync(descriptor, mode & 0o777);
}

/**
 * Creates a directory and any missing parents with mode 0700. Node's recursive `mkdir` loops
 * forever on file systems such as `/proc`, which report ENOENT although the parent exists.
 * @param onCreated - Called for each new directory, outermost first.
 */
export function makePrivateDirectory(path: string, onCreated?: (path: string) => void): void {
  if (tryMakeDirectory(path, onCreated)) return;
  const parent = dirname(path);
  if (parent !== path) makePrivateDirectory(parent, onCreated);
  if (!tryMakeDirectory(path, onCreated))
    throw Object.assign(new Error(`ENOENT: cannot create ${path}`), { code: "ENOENT", path });
}

/** @returns False if the parent directory is missing. */
function tryMakeDirectory(path: string, onCreated?: (path: string) => void): boolean {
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
