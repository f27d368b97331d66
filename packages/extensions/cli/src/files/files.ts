import {
  closeSync,
  fchmodSync,
  fchownSync,
  fstatSync,
  lstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  type Stats,
  statSync,
  writeFileSync,
} from "node:fs";
import { dirname } from "node:path";
import { renameSync, rmSync } from "@octopii/system";
import { inputError } from "../errors.ts";
import { giveOpenFileToDirectoryOwner, isRoot } from "./ownership.ts";

/**
 * Replaces a file atomically, so that a reader sees either the old or the new text. Creates its
 * directory. `owner` selects who owns the result:
 *
 * - `previous`: the owner and mode of the replaced file, so that its readers keep their access. If
 *   there is no such file, this acts like `directory`.
 * - `directory`: the owner of the directory if root runs the command, and otherwise the caller.
 * - `caller`: the user who runs the command.
 * - A `Stats` object: the owner and mode in it.
 *
 * @param mode - The file's mode, unless `owner` supplies one.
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
  // Remove anything at the temporary path and create the file exclusively. The directory's owner
  // could have put a symbolic link there, to make root overwrite another file.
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

/**
 * Returns the owner and mode that a replacement of `path` should keep, or undefined if there is no
 * file. Follows a symbolic link only if it belongs to root or to the target's owner. Otherwise a
 * user could link to any file, and so choose the owner and mode of the replacement.
 */
export function statReplacedFile(path: string): Stats | undefined {
  const entry = lstatSync(path, { throwIfNoEntry: false });
  if (entry?.isSymbolicLink() !== true) return entry;
  const target = statSync(path, { throwIfNoEntry: false });
  return entry.uid === 0 || entry.uid === target?.uid ? target : undefined;
}

/** Gives an open file the owner and mode of the file that it will replace. */
export function copyOwnerAndMode(descriptor: number, { uid, gid, mode }: Stats): void {
  const own = fstatSync(descriptor);
  // Root always restores the owner. For other users chown may fail, so they try it only if the
  // previous owner or group could otherwise no longer read the file.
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
    const text = new TextDecoder().decode(readFileSync(path));
    if (/\0[^\0]\0/.test(text))
      throw inputError(`${path} is binary or UTF-16. Save it as UTF-8 text.`);
    return text;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return null;
    throw error;
  }
}
