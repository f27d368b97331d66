import { requireCorruption, type WalrusError } from "../errors.js";
import { segmentSeed } from "../format/segment-header.js";
import { IndexCache } from "../read/index-cache.js";
import { LogReader } from "../read/log-reader.js";
import { SegmentFiles } from "../read/segment-files.js";
import type { LogDirectory } from "../recovery/directory.js";
import type { Run } from "../state/entry-table.js";
import type { LogState } from "../state/log-state.js";
import type { TopicIndex } from "../state/topic-index.js";

/** The last live entry of a topic that cannot be read. */
export interface UnreadableEntry {
  readonly topic: string;
  readonly index: number;
  readonly error: WalrusError;
}

const batchEntries = 1024;
const indexCacheBytes = 16 * 1024 * 1024;

/** Reads the live entries of the given segments and returns the last corrupt one of each topic. */
export async function findUnreadable(
  { fileSystem, directory, hasher }: LogDirectory,
  state: LogState,
  logId: Uint8Array,
  segments: ReadonlySet<number>,
): Promise<UnreadableEntry[]> {
  const files = new SegmentFiles(fileSystem, directory);
  const seed = (segment: number): bigint => segmentSeed(logId, segment, hasher);
  const index = new IndexCache(files, hasher, seed, indexCacheBytes);
  const reader = new LogReader(state, files, index, hasher, seed);
  const found: UnreadableEntry[] = [];
  try {
    for (const topic of state.topics()) {
      for (const run of topic.runs.toReversed()) {
        if (!segments.has(run.table.segment)) continue;
        const last =
          (await indexFailure(files, index, run, topic)) ?? (await lastFailure(reader, topic, run));
        if (last === null) continue;
        found.push(last);
        break;
      }
    }
  } finally {
    await files.close();
  }
  return found;
}

/** If a run's index is corrupt, all its entries are unreadable. */
async function indexFailure(
  files: SegmentFiles,
  index: IndexCache,
  { table, next }: Readonly<Run>,
  { name: topic }: TopicIndex,
): Promise<UnreadableEntry | null> {
  files.hold(table.segment);
  try {
    await index.locations(table);
    return null;
  } catch (error) {
    return { topic, index: next - 1, error: requireCorruption(error) };
  } finally {
    files.release(table.segment);
  }
}

/** Reads a run backwards in batches, then entry by entry after the first failure. */
async function lastFailure(
  reader: LogReader,
  { name: topic }: TopicIndex,
  run: Readonly<Run>,
): Promise<UnreadableEntry | null> {
  let maxEntries = batchEntries;
  for (let at = run.next - 1; at >= run.first; ) {
    try {
      at -= (
        await reader.readReverse(topic, at, {
          maxEntries: Math.min(maxEntries, at - run.first + 1),
        })
      ).length;
    } catch (error) {
      if (maxEntries === 1) return { topic, index: at, error: requireCorruption(error) };
      maxEntries = 1;
    }
  }
  return null;
}
