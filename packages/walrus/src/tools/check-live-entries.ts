import { batchLimits, LogReader } from "../read/log-reader.js";
import { SegmentFiles } from "../read/segment-files.js";
import type { LogDirectory } from "../recovery/directory.js";
import type { LogState } from "../state/log-state.js";

/** Reads the live entries of the given segments and rejects if one is corrupt. */
export async function checkLiveEntries(
  { fileSystem, directory, hasher }: LogDirectory,
  state: LogState,
  logId: Uint8Array,
  segments: ReadonlySet<number>,
): Promise<void> {
  const files = new SegmentFiles(fileSystem, directory);
  const reader = new LogReader(state, files, hasher, logId);
  try {
    for (const { name, runs } of state.topics()) {
      for (const { first, next } of runs.filter(({ table }) => segments.has(table.segment))) {
        for (let from = first; from < next;) {
          const maxEntries = Math.min(batchLimits.maxEntries, next - from);
          from += (await reader.read(name, from, { ...batchLimits, maxEntries })).length;
        }
      }
    }
  } finally {
    await files.close();
  }
}
