import type { SeededRandom } from "../random/seeded-random.ts";
import { DirectoryJournal } from "./directory-journal.ts";
import { DirectoryNode, type DiskNode, FileNode } from "./nodes.ts";
import type { SurvivalMode } from "./survival.ts";
import { createSystemError } from "./system-error.ts";

/**
 * Caches split paths. A few paths are used repeatedly, and V8 keeps the hash of a reused string.
 */
const splitPaths = new Map<string, readonly string[]>();
const maxSplitPaths = 4096;

/** The components of `path`, with `.` and `..` resolved. A relative path starts at the root. */
export function splitPath(path: string): readonly string[] {
  const known = splitPaths.get(path);
  if (known !== undefined) return known;
  const parts: string[] = [];
  for (const part of path.split("/")) {
    if (part === "" || part === ".") continue;
    if (part === "..") parts.pop();
    else parts.push(part);
  }
  if (splitPaths.size === maxSplitPaths) splitPaths.clear();
  splitPaths.set(path, parts);
  return parts;
}

/** Selects the page cache's or the disk's version of the tree. */
type View = "cached" | "durable";

/** The tree of directories and files, in both its cached and its durable version. */
export class Namespace {
  readonly journal: DirectoryJournal = new DirectoryJournal();
  #root = new DirectoryNode(1);
  #nextId = 2;

  /** @throws a system error `ENOENT` or `ENOTDIR`. */
  find(path: string, syscall: string): DiskNode {
    const entry = this.walk(splitPath(path), "cached");
    if (entry !== null) return entry;
    this.#throwIfParentIsFile(path, syscall);
    throw createSystemError("ENOENT", syscall, path);
  }

  /** The directory at `path`. @throws a system error `ENOENT` or `ENOTDIR`. */
  directory(path: string, syscall: string): DirectoryNode {
    const entry = this.find(path, syscall);
    if (entry instanceof DirectoryNode) return entry;
    throw createSystemError("ENOTDIR", syscall, path);
  }

  /** Returns the parent directory of `path` and the last path component. */
  parent(
    path: string,
    syscall: string,
  ): { readonly directory: DirectoryNode; readonly name: string } {
    const parts = splitPath(path);
    const name = parts.at(-1);
    if (name === undefined) throw createSystemError("EISDIR", syscall, path);
    const entry = this.walk(parts.slice(0, -1), "cached");
    if (entry instanceof DirectoryNode) return { directory: entry, name };
    throw createSystemError(entry === null ? "ENOENT" : "ENOTDIR", syscall, path);
  }

  /** Returns the entry at `parts`, or null. */
  walk(parts: readonly string[], view: View): DiskNode | null {
    let entry: DiskNode = this.#root;
    for (const part of parts) {
      const next: DiskNode | undefined =
        entry instanceof DirectoryNode ? entry[view].get(part) : undefined;
      if (next === undefined) return null;
      entry = next;
    }
    return entry;
  }

  createFile(directory: DirectoryNode, name: string): FileNode {
    const file = new FileNode(this.#nextId++);
    this.journal.perform([{ directory, name, entry: file }]);
    return file;
  }

  makeDirectories(path: string): void {
    let directory = this.#root;
    for (const name of splitPath(path)) {
      const entry = directory.cached.get(name);
      if (entry instanceof FileNode) throw createSystemError("ENOTDIR", "mkdir", path);
      if (entry === undefined) {
        const made = new DirectoryNode(this.#nextId++);
        this.journal.perform([{ directory, name, entry: made }]);
        directory = made;
      } else directory = entry;
    }
  }

  remove(path: string): void {
    const { directory, name } = this.parent(path, "unlink");
    const entry = directory.cached.get(name);
    if (entry === undefined) throw createSystemError("ENOENT", "unlink", path);
    if (entry instanceof DirectoryNode) throw createSystemError("EISDIR", "unlink", path);
    this.journal.perform([{ directory, name, entry: null }]);
  }

  rename(from: string, to: string): void {
    const source = this.parent(from, "rename");
    const entry = source.directory.cached.get(source.name);
    if (entry === undefined) throw createSystemError("ENOENT", "rename", from);
    const target = this.parent(to, "rename");
    const replaced = target.directory.cached.get(target.name);
    if (replaced === entry) return;
    if (entry instanceof DirectoryNode) this.#checkDirectoryRename(from, to, replaced);
    else if (replaced instanceof DirectoryNode) throw createSystemError("EISDIR", "rename", to);
    this.journal.perform([
      { directory: source.directory, name: source.name, entry: null },
      { directory: target.directory, name: target.name, entry },
    ]);
  }

  /** Simulates a power failure. `mode` applies to unsynced directory entries and file data. */
  losePower(mode: SurvivalMode, random: SeededRandom): void {
    this.journal.losePower(mode, random.fork("entries"));
    this.#reset(this.#root, mode, random, new Set());
  }

  /** Returns all files in `view`, sorted by path. */
  files(view: View): Map<string, FileNode> {
    const found = new Map<string, FileNode>();
    const visit = (directory: DirectoryNode, prefix: string): void => {
      for (const name of [...directory[view].keys()].sort()) {
        const entry = directory[view].get(name);
        if (entry instanceof FileNode) found.set(`${prefix}/${name}`, entry);
        else if (entry !== undefined) visit(entry, `${prefix}/${name}`);
      }
    };
    visit(this.#root, "");
    return found;
  }

  /** Returns the total size of all files that are visible to processes. */
  usedBytes(directory: DirectoryNode = this.#root): number {
    let bytes = 0;
    for (const entry of directory.cached.values())
      bytes += entry instanceof FileNode ? entry.cached.size : this.usedBytes(entry);
    return bytes;
  }

  #reset(
    directory: DirectoryNode,
    mode: SurvivalMode,
    random: SeededRandom,
    seen: Set<DiskNode>,
  ): void {
    directory.cached = new Map(directory.durable);
    for (const name of [...directory.durable.keys()].sort()) {
      const entry = directory.durable.get(name);
      if (entry === undefined || seen.has(entry)) continue;
      seen.add(entry);
      if (entry instanceof DirectoryNode) this.#reset(entry, mode, random, seen);
      else entry.losePower(mode, random.fork(`file/${entry.id}`));
    }
  }

  #checkDirectoryRename(from: string, to: string, replaced: DiskNode | undefined): void {
    if (replaced instanceof FileNode) throw createSystemError("ENOTDIR", "rename", to);
    if (replaced !== undefined && replaced.cached.size > 0)
      throw createSystemError("ENOTEMPTY", "rename", to);
    const source = splitPath(from);
    const target = splitPath(to);
    if (source.every((part, index) => target[index] === part))
      throw createSystemError("EINVAL", "rename", from);
  }

  /** A path that leads through a file fails with `ENOTDIR` instead of `ENOENT`. */
  #throwIfParentIsFile(path: string, syscall: string): void {
    const parts = splitPath(path);
    for (let length = 1; length < parts.length; length += 1) {
      if (this.walk(parts.slice(0, length), "cached") instanceof FileNode)
        throw createSystemError("ENOTDIR", syscall, path);
    }
  }
}
