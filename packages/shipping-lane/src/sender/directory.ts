import type { FileStats } from "@octopii/interfaces";
import type { ResolvedDependencies } from "../dependencies.js";
import { LaneError } from "../errors.js";
import { checkName } from "../name.js";
import type { DirectoryResult, OnProgress, TransferResult } from "../transfer.js";
import { inspectPath, type SourceLimits } from "./file-source.js";

/** Bounds the memory of a listing. */
const maxEntries = 1_000_000;

/** A file or subdirectory of the directory being sent. */
export interface SourceEntry {
  /** The path components below the directory. Empty for the directory itself. */
  readonly names: readonly string[];
  /** Null for a directory. */
  readonly size: number | null;
  /** Identifies the listed file, in case it or a parent is replaced by a link before it is sent. */
  readonly version: string;
}

/**
 * Lists a directory recursively, parents first. Only `root` itself may be a symbolic link.
 * @throws {LaneError} `SOURCE_FAILED`, `NAME_INVALID`, `INTERRUPTED`
 */
export async function listDirectory(
  dependencies: ResolvedDependencies,
  root: string,
  limits: SourceLimits,
): Promise<SourceEntry[]> {
  const entries: SourceEntry[] = [];
  const visit = async (names: readonly string[]): Promise<void> => {
    const path = [root, ...names].join("/");
    const followLinks = names.length === 0;
    const { stats, children } = await inspectPath(dependencies, path, limits, followLinks);
    const problem =
      entries.length === maxEntries
        ? `${root} has more than ${maxEntries} entries. Send its subdirectories separately.`
        : findTypeProblem(path, stats, followLinks);
    if (problem !== null) throw new LaneError("OCTOPII_LANE_SOURCE_FAILED", problem);
    entries.push({ names, size: stats.isFile ? stats.size : null, version: stats.version });
    checkSiblings(path, children);
    for (const child of children) await visit([...names, child]);
  };
  await visit([]);
  return entries;
}

function findTypeProblem(path: string, stats: FileStats, isRoot: boolean): string | null {
  if (stats.isDirectory) return null;
  if (isRoot) return `${path} is not a directory. Use sendFile().`;
  return stats.isFile ? null : `${path} is a symbolic link or a special file. Move it away.`;
}

/** Rejects names that would overwrite each other on a receiver that ignores case, such as macOS. */
function checkSiblings(directory: string, names: readonly string[]): void {
  const seen = new Map<string, string>();
  for (const name of names) {
    const folded = checkName(name).toLowerCase().toUpperCase().normalize();
    const other = seen.get(folded);
    if (other !== undefined) {
      const message = `'${other}' and '${name}' in ${directory} differ only in case or normalization. Rename one.`;
      throw new LaneError("OCTOPII_LANE_NAME_INVALID", message);
    }
    seen.set(folded, name);
  }
}

/**
 * Sends `concurrency` entries at a time. After a failure it starts no further entry, and rejects
 * once the running ones have settled.
 */
export async function sendEntries(
  entries: readonly SourceEntry[],
  concurrency: number,
  onProgress: OnProgress,
  send: (entry: SourceEntry, onProgress: OnProgress) => Promise<TransferResult>,
): Promise<DirectoryResult> {
  const totalBytes = entries.reduce((sum, { size }) => sum + (size ?? 0), 0);
  const total = { files: 0, bytes: 0, resumedBytes: 0 };
  const errors: unknown[] = [];
  let transferredBytes = 0;
  const sendEntry = async (entry: SourceEntry): Promise<void> => {
    let reported = 0;
    const result = await send(entry, (progress) => {
      transferredBytes += progress.transferredBytes - reported;
      reported = progress.transferredBytes;
      onProgress({ transferredBytes, totalBytes });
    });
    if (entry.size !== null) total.files += 1;
    total.bytes += result.bytes;
    total.resumedBytes += result.resumedBytes;
  };
  // The workers share one iterator, so each entry is taken once.
  const queue = entries.values();
  const directories = new Map<string, Promise<void>>();
  const work = async (): Promise<void> => {
    for (const entry of queue) {
      if (errors.length > 0) return;
      // The receiver must have created the parent first.
      const parent = directories.get(entry.names.slice(0, -1).join("/")) ?? Promise.resolve();
      const sending = parent.then(() => sendEntry(entry));
      if (entry.size === null) directories.set(entry.names.join("/"), sending);
      await sending.catch((error: unknown) => errors.push(error));
    }
  };
  await Promise.all(Array.from({ length: concurrency }, work));
  if (errors.length > 0) throw errors[0];
  return total;
}
