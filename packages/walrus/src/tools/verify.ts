import { aFunction, checkOptions } from "@octopii/common";
import type { WalrusError } from "../errors.js";
import type { LogDirectory } from "../recovery/directory.js";
import type { StoredCursors } from "../state/stored-cursors.js";
import type { Corruption, IndexRange } from "../types.js";
import {
  checkToolArguments,
  type Progress,
  readWithRetry,
  type ToolDependencies,
} from "./log-directory.js";
import { type Replay, Replayer } from "./replay.js";

/** The bounds and cursor positions of one topic. */
export interface TopicSummary {
  readonly name: string;
  readonly first: number;
  readonly next: number;
  readonly cursors: Readonly<Record<string, number>>;
  /** The ranges that cursors have acknowledged beyond their positions. Absent if there are none. */
  readonly acknowledged?: Readonly<Record<string, readonly IndexRange[]>>;
}

/** The result of {@link verifyWalrus}. */
export interface VerifyReport {
  /**
   * Whether the log has no problem. A torn tail after an unclean shutdown is not one: the next open
   * truncates it.
   */
  readonly valid: boolean;
  /** The problem found, with `details.file` and `details.offset`, or null. */
  readonly problem: WalrusError | null;
  /** Null if there is no log. */
  readonly logId: string | null;
  /** Whether the log was shut down cleanly. */
  readonly clean: boolean;
  readonly tornBytes: number;
  /**
   * Corruption in dead data, such as truncated entries, at most one location per segment. It does
   * not make the log invalid. Empty if `problem` is set.
   */
  readonly deadCorruption: readonly Corruption[];
  readonly segments: number;
  readonly bytes: number;
  readonly frames: number;
  readonly records: number;
  /** The topics as of the end of the valid prefix. */
  readonly topics: readonly TopicSummary[];
}

/** Options of {@link verifyWalrus}. */
export interface VerifyOptions {
  /** Called periodically with the number of bytes read. */
  readonly onProgress?: ((progress: Progress) => void) | undefined;
}

/**
 * Reads every byte of a log. Verifies all checksums, the chain of frames and segments, and the
 * indexes of sealed segments. Read-only and takes no lock, so it may report a torn tail for a log
 * that is being written.
 * @throws {WalrusError} `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function verifyWalrus(
  directory: string,
  options: VerifyOptions = {},
  dependencies: ToolDependencies = {},
): Promise<VerifyReport> {
  checkToolArguments("verifyWalrus()", directory, dependencies);
  checkOptions("verifyWalrus()", options, { onProgress: aFunction });

  const verify = async (log: LogDirectory): Promise<VerifyReport> =>
    toReport(log, await new Replayer(log, options).run());
  return readWithRetry(directory, dependencies, verify, ({ valid }) => valid);
}

function toReport(log: LogDirectory, replay: Replay): VerifyReport {
  return {
    valid: replay.problem === null,
    problem: replay.problem,
    logId: replay.id,
    clean: log.contents.hasShutdownMarker,
    tornBytes: replay.tornBytes,
    deadCorruption: replay.deadCorruption,
    segments: log.contents.segments.length,
    bytes: replay.bytes,
    frames: replay.frames,
    records: replay.records,
    topics: summarize(replay),
  };
}

/** Summarizes the topics of a recovered or replayed log. */
export function summarize({ state }: Pick<Replay, "state">): TopicSummary[] {
  return [...state.topics()].map(({ name, first, next, cursors }) => ({
    name,
    first,
    next,
    ...summarizeCursors(cursors),
  }));
}

export function summarizeCursors({
  positions,
  acknowledged,
}: StoredCursors): Pick<TopicSummary, "cursors" | "acknowledged"> {
  const cursors = Object.fromEntries(positions);
  if (acknowledged.size === 0) return { cursors };
  const ranges = [...acknowledged].map(([name, set]) => [name, [...set]] as const);
  return { cursors, acknowledged: Object.fromEntries(ranges) };
}
