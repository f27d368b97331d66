import { toHex } from "@octopii/common";
import type { FileStats } from "@octopii/interfaces";
import { fileConcurrency, forEachConcurrently } from "../concurrency.js";
import type { ResolvedDependencies } from "../dependencies.js";
import { LaneError, withDetails } from "../errors.js";
import { checkName } from "../name.js";
import { maxBatchBytes } from "../protocol/frame-format.js";
import { computeDigest, type Entry, sumSizes } from "../protocol/frames.js";
import type { DirectoryResult, OnProgress, TransferResult } from "../transfer.js";
import { inspectPath, openFileSource, type SourceLimits } from "./file-source.js";
import { computeChecksum, type Source } from "./source.js";

/** Bounds the memory of a listing. */
const maxEntries = 1_000_000;
/** The room for entries in an offer that also has the largest name and metadata. */
const maxManifestBytes = 15_360;
/** The largest JSON encoding of an entry, without its path. */
const entryBytes = 192;
/** Enough to overlap reading, sending and writing. More would split the congestion window. */
const concurrentBatches = 4;

/** An entry as it was listed. */
export interface SourceEntry extends Entry {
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
  const paths = [""];
  const visit = async (path: string): Promise<void> => {
    const source = path === "" ? root : `${root}/${path}`;
    const { stats, children } = await inspectPath(dependencies, source, limits, path === "");
    const problem =
      paths.length + children.length > maxEntries
        ? `${root} has more than ${maxEntries} entries. Send its subdirectories separately.`
        : findTypeProblem(source, stats, path === "");
    if (problem !== null) throw new LaneError("OCTOPII_LANE_SOURCE_FAILED", problem);
    entries.push({ path, size: stats.isFile ? stats.size : null, version: stats.version });
    checkSiblings(source, children);
    for (const child of children) paths.push(path === "" ? child : `${path}/${child}`);
  };
  // Each round visits one level of the tree.
  while (entries.length < paths.length)
    await forEachConcurrently(paths.slice(entries.length), fileConcurrency, visit);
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

/** Sends the directories, parents first, and then the files. Each batch is one transfer. */
export async function sendBatches(
  entries: readonly SourceEntry[],
  onProgress: OnProgress,
  send: (batch: readonly SourceEntry[], onProgress: OnProgress) => Promise<TransferResult>,
): Promise<DirectoryResult> {
  const totalBytes = sumSizes(entries);
  let transferredBytes = 0;
  let sentBytes = 0;
  const sendBatch = async (batch: readonly SourceEntry[]): Promise<void> => {
    let reported = 0;
    const report = (bytes: number): void => {
      transferredBytes += bytes - reported;
      reported = bytes;
      onProgress({ transferredBytes, totalBytes });
    };
    const result = await send(batch, (progress) => report(progress.transferredBytes));
    sentBytes += result.bytes - result.resumedBytes;
    // The transfer does not count the files that it skipped.
    if (reported < sumSizes(batch)) report(sumSizes(batch));
  };
  const files = entries.filter(({ size }) => size !== null);
  for (const batch of toBatches(entries.filter(({ size }) => size === null)))
    await sendBatch(batch);
  await forEachConcurrently(toBatches(files), concurrentBatches, sendBatch);
  return { files: files.length, bytes: totalBytes, resumedBytes: totalBytes - sentBytes };
}

/** Groups consecutive entries. A file above `maxBatchBytes` gets a batch of its own. */
function toBatches(entries: readonly SourceEntry[]): SourceEntry[][] {
  const batches: SourceEntry[][] = [];
  let room = { manifest: 0, content: 0 };
  for (const entry of entries) {
    const bytes = entryBytes + Buffer.byteLength(JSON.stringify(entry.path));
    if (bytes > room.manifest || (entry.size ?? 0) > room.content) {
      batches.push([]);
      room = { manifest: maxManifestBytes, content: maxBatchBytes };
    }
    batches.at(-1)?.push(entry);
    room.manifest -= bytes;
    room.content -= entry.size ?? 0;
  }
  return batches;
}

/** Opens a batch as a source. Small files are read into memory, and a large one is read twice. */
export async function openBatch(
  dependencies: ResolvedDependencies,
  root: string,
  batch: readonly SourceEntry[],
  limits: SourceLimits,
): Promise<Source> {
  const entries: Entry[] = batch.map(({ path, size }) => ({ path, size }));
  const sources: Source[] = [];
  const contents: Uint8Array[] = [];
  const isLarge = sumSizes(batch) > maxBatchBytes;
  const forEachFile = (work: (entry: SourceEntry, at: number) => Promise<void>): Promise<void> =>
    forEachConcurrently(batch, fileConcurrency, async (entry, at) => {
      if (entry.size === null) return;
      await work(entry, at).catch((error: unknown) => {
        limits.signal.throwIfAborted();
        throw withDetails(error, { relativePath: entry.path });
      });
    });
  await forEachFile(async ({ path, size, version }, at) => {
    const source = await openFileSource(dependencies, `${root}/${path}`, limits, version);
    sources[at] = source;
    let checksum: string | undefined;
    try {
      if (!isLarge) contents[at] = await source.read(0, size ?? 0);
      const content = contents[at];
      checksum = content ? toHex(computeDigest(content)) : await computeChecksum(source);
      entries[at] = { path, size, checksum, attributes: source.attributes };
    } finally {
      if (!isLarge || checksum === undefined) await source.close();
    }
  });
  if (isLarge) return Object.assign(sources[0] as Source, { entries });
  let content = Buffer.alloc(0);
  return {
    size: sumSizes(batch),
    entries,
    select: (needed) => {
      content = Buffer.concat(contents.filter((_, at) => needed[at]));
    },
    read: async (offset, length) => content.subarray(offset, offset + length),
    assertUnchanged: () => forEachFile(async (_, at) => sources[at]?.assertUnchanged()),
    close: async () => undefined,
  };
}
