import { withFile } from "../files.ts";
import type { LogDirectory } from "../recovery/directory.ts";
import { recover } from "../recovery/recovery.ts";
import { readSegmentMetadata } from "../recovery/segment-metadata.ts";
import { checkToolArguments, readWithRetry, type ToolDependencies } from "./log-directory.ts";
import { summarize, type TopicSummary } from "./replay.ts";

/** One segment of a log. */
export interface SegmentSummary {
  readonly number: number;
  readonly file: string;
  readonly bytes: number;
  /** Whether another segment follows. */
  readonly sealed: boolean;
  /** The number of runs in its index. Null if it is not sealed. */
  readonly runs: number | null;
}

/** The result of {@link inspectWalrus}. */
export interface LogSummary {
  readonly directory: string;
  readonly formatVersion: number;
  readonly logId: string;
  readonly clean: boolean;
  readonly tornBytes: number;
  readonly bytes: number;
  readonly liveBytes: number;
  readonly segments: readonly SegmentSummary[];
  readonly topics: readonly TopicSummary[];
}

/**
 * Summarizes a log as `openWalrus()` would find it. Read-only and takes no lock.
 * @returns null if there is no log.
 * @throws {WalrusError} `OCTOPII_WALRUS_CORRUPT`, `OCTOPII_WALRUS_UNSUPPORTED_VERSION`,
 *   `OCTOPII_WALRUS_IO_FAILED`
 */
export async function inspectWalrus(
  directory: string,
  dependencies: ToolDependencies = {},
): Promise<LogSummary | null> {
  checkToolArguments("inspectWalrus()", directory, dependencies);
  // `summarizeLog` throws on any problem, so every result that it returns is valid.
  return readWithRetry(directory, dependencies, summarizeLog, () => true);
}

async function summarizeLog(files: LogDirectory): Promise<LogSummary | null> {
  const { directory, fileSystem, hasher, contents, path } = files;
  const log = await recover(files);
  if (log === null) return null;
  const segments: SegmentSummary[] = [];
  for (const number of contents.segments) {
    const sealed = number !== log.end.segment;
    const file = path(number);
    segments.push(
      await withFile(fileSystem, file, async (handle, bytes) => {
        const runs = sealed
          ? (await readSegmentMetadata(file, handle, bytes, number, hasher)).runs.length
          : null;
        return { number, file, bytes, sealed, runs };
      }),
    );
  }
  const { bytes, liveBytes } = log.state.segments;
  const { clean, tornBytes } = log;
  return {
    directory,
    formatVersion: log.state.formatVersion,
    logId: log.logId.toHex(),
    clean,
    tornBytes,
    bytes,
    liveBytes,
    segments,
    topics: summarize(log.state),
  };
}
