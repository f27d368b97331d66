import {
  corruptionError,
  isWalrusError,
  nullIfCorrupt,
  requireCorruption,
  type WalrusError,
} from "../errors.ts";
import { withFile } from "../files.ts";
import type { CleanShutdownMarker } from "../format/marker.ts";
import { segmentSeed } from "../format/segment-header.ts";
import { batchLimits, LogReader } from "../read/log-reader.ts";
import { SegmentFiles } from "../read/segment-files.ts";
import type { LogDirectory } from "../recovery/directory.ts";
import { FrameScanner } from "../recovery/frame-scanner.ts";
import {
  addSealed,
  checkComplete,
  checkFollows,
  checkNumbers,
  checkShutdownMarker,
  indexSealed,
  readShutdownMarker,
} from "../recovery/recovery.ts";
import { ScanWindow, windowBytes } from "../recovery/scan-window.ts";
import {
  loadSegmentMetadata,
  readHeader,
  type SegmentMetadata,
} from "../recovery/segment-metadata.ts";
import { type LogEnd, SegmentScan } from "../recovery/segment-scan.ts";
import { LogState } from "../state/log-state.ts";
import type { StoredCursors } from "../state/stored-cursors.ts";
import type { Corruption, IndexRange } from "../types.ts";
import { FrameRecords } from "../write/frame-records.ts";
import { buildSeal } from "../write/seal.ts";
import type { Progress } from "./log-directory.ts";

/** Callbacks for a replay. */
export interface ReplayWatcher {
  /** Called for each checkpoint or commit frame with valid checksums. */
  onFrame?(kind: "checkpoint" | "commit", segment: number, records: FrameRecords): void;
  readonly onProgress?: ((progress: Progress) => void) | undefined;
  /** Awaited after each frame. */
  readonly ready?: (() => Promise<void>) | undefined;
}

/** The bounds and cursor positions of one topic. */
export interface TopicSummary {
  readonly name: string;
  readonly first: number;
  readonly next: number;
  readonly cursors: Readonly<Record<string, number>>;
  /** The ranges that cursors have acknowledged beyond their positions. Absent if there are none. */
  readonly acknowledged?: Readonly<Record<string, readonly IndexRange[]>>;
}

/** The result of `verifyWalrus()`. */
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

/**
 * Reads every byte of a log and cross-checks commits, checkpoints, seals and markers. Read-only.
 */
export class Replayer {
  readonly #log: LogDirectory;
  readonly #watcher: ReplayWatcher;
  #state = new LogState();
  readonly #records = new FrameRecords();
  #buffer = new Uint8Array(0);
  #spare: Uint8Array | null = null;
  #marker: CleanShutdownMarker | null = null;
  #before: { logId: Uint8Array; seal: bigint } | null = null;
  #end: LogEnd | null = null;
  #tornBytes = 0;
  readonly #sealedSegments: SegmentMetadata[] = [];
  /** The skipped corrupt segments, each with its first problem. */
  readonly #corruption = new Map<number, Corruption>();
  /**
   * Whether the current segment has a checksum failure, as opposed to valid but inconsistent
   * records.
   */
  #isCorrupt = false;
  /** Whether to load the state from the next checkpoint, because earlier frames were unreadable. */
  #resumes = false;
  #frames = 0;
  #count = 0;
  #bytes = 0;

  constructor(log: LogDirectory, watcher: ReplayWatcher = {}) {
    this.#log = log;
    this.#watcher = watcher;
  }

  async run(): Promise<VerifyReport> {
    let problem: WalrusError | null = null;
    try {
      await this.#readAll();
    } catch (error) {
      problem = requireCorruption(error);
    }
    const { hasShutdownMarker, segments } = this.#log.contents;
    return {
      valid: problem === null,
      problem,
      logId: this.#before?.logId.toHex() ?? null,
      clean: hasShutdownMarker,
      tornBytes: this.#tornBytes,
      deadCorruption: problem === null ? [...this.#corruption.values()] : [],
      segments: segments.length,
      bytes: this.#bytes,
      frames: this.#frames,
      records: this.#count,
      topics: summarize(this.#state),
    };
  }

  async #readAll(): Promise<void> {
    const { directory, contents, path } = this.#log;
    const numbers = contents.segments;
    // A corrupt marker and a gap in the segment numbers are thrown only after the segments before
    // any gap are read, so that the watcher and the result still cover them.
    let markerProblem: unknown = null;
    if (contents.hasShutdownMarker) {
      this.#marker = await readShutdownMarker(this.#log).catch((error: unknown) => {
        markerProblem = error;
        return nullIfCorrupt(error);
      });
    }
    const totalBytes = await this.#getTotalSize(numbers);
    let gap: unknown = null;
    try {
      checkNumbers(directory, numbers, this.#marker);
    } catch (error) {
      gap = error;
    }
    for (const [at, number] of numbers.entries()) {
      if (number !== (numbers[0] ?? 0) + at) break;
      try {
        await this.#segment(number, at === numbers.length - 1, totalBytes);
      } catch (error) {
        if (at < numbers.length - 1 && (await this.#skipSegment(number, error))) continue;
        // A missing segment explains why the last existing one is inconsistent.
        throw gap !== null &&
          at === numbers.length - 1 &&
          isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")
          ? gap
          : error;
      }
    }
    if (gap !== null) throw gap;
    if (markerProblem !== null) throw markerProblem;
    if (this.#end === null || this.#before === null) return;
    const { logId } = this.#before;
    // A skipped segment may have a corrupt live entry.
    const skipped = new Set(this.#corruption.keys());
    if (skipped.size > 0) await checkLiveEntries(this.#log, this.#state, logId, skipped);
    checkComplete(directory, numbers[0] ?? 0, this.#state);
    if (this.#marker !== null)
      checkShutdownMarker(path(this.#end.segment), this.#marker, logId, this.#end);
  }

  /**
   * Skips a sealed segment with corrupt frames and resumes at the next checkpoint. Only its live
   * entries are needed, and its index locates them. A corrupt index is not skipped, because it can
   * be rebuilt from the preceding frames.
   */
  async #skipSegment(number: number, error: unknown): Promise<boolean> {
    if (!this.#isCorrupt || !isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) return false;
    const metadata = await loadSegmentMetadata(this.#log, number).catch(nullIfCorrupt);
    if (metadata === null) return false;
    // If every frame before the seal was valid, the corruption is in the seal, which holds the
    // index.
    if (this.#end?.segment === number && this.#end.end === metadata.trailer.sealAt) return false;
    const { offset, problem } = error.details ?? {};
    this.#corruption.set(number, {
      file: this.#log.path(number),
      offset: Number(offset),
      problem: String(problem),
    });
    this.#sealedSegments.push(metadata);
    this.#before = { logId: metadata.header.logId, seal: metadata.trailer.seal };
    this.#bytes += metadata.size;
    this.#resumes = true;
    return true;
  }

  async #getTotalSize(numbers: readonly number[]): Promise<number> {
    let total = 0;
    for (const number of numbers)
      total += await withFile(
        this.#log.fileSystem,
        this.#log.path(number),
        async (_, size) => size,
      );
    return total;
  }

  async #segment(number: number, isLast: boolean, totalBytes: number): Promise<void> {
    const { fileSystem, hasher } = this.#log;
    const path = this.#log.path(number);
    await withFile(fileSystem, path, async (file, size) => {
      const header = await readHeader(path, file, size, number, hasher);
      checkFollows(path, header, this.#before);
      const isOldest = this.#before === null;
      this.#isCorrupt = false;
      // Record the ID now, so that `run()` reports it even if the scan fails. `seal` is set below.
      this.#before = { logId: header.logId, seal: 0n };
      this.#state.segments.add(number, size, 0);
      if (this.#buffer.length < Math.min(size, windowBytes))
        this.#buffer = new Uint8Array(Math.min(size, windowBytes));
      const seed = segmentSeed(header.logId, number, hasher);
      if (size > windowBytes) this.#spare ??= new Uint8Array(windowBytes);
      const onRead = (read: number): void =>
        this.#watcher.onProgress?.({ bytes: this.#bytes + read, totalBytes });
      const window = new ScanWindow(file, size, this.#buffer, onRead, this.#spare);
      const scan = new SegmentScan(
        { path, number, headerChecksum: header.checksum, isLast, clean: this.#marker !== null },
        window,
        new FrameScanner(window, seed, hasher),
        this.#records,
        {
          checkpoint: (records) => this.#checkpoint(records, number, size, isOldest),
          commit: (records) => this.#commit(records, number),
          seal: (end, sealed) => {
            // A seal depends only on the state, so rebuilding it must give the same checksum. A
            // seal in the last segment need not match, because recovery truncates it.
            const location = {
              seed,
              position: end.end,
              previous: end.previous,
              durable: sealed.durable,
            };
            if (
              buildSeal(this.#state, number, location, hasher).checksum === sealed.checksum ||
              isLast
            )
              return null;
            return {
              problem: "its index does not match its contents",
              offset: end.end,
            };
          },
          corrupt: () => {
            this.#isCorrupt = true;
          },
          ready: this.#watcher.ready,
          reached: (end) => {
            this.#end = end;
          },
        },
      );
      try {
        const end = await scan.run();
        this.#bytes += size;
        if (isLast) this.#tornBytes = this.#marker === null ? await scan.tornBytes(end.end) : 0;
        else await this.#checkTrailer(path, number, end);
        this.#before = { logId: header.logId, seal: end.previous };
      } finally {
        // A read-ahead must end before the file is closed.
        await window.settled();
      }
    });
  }

  async #checkTrailer(path: string, number: number, end: LogEnd): Promise<void> {
    const metadata = await loadSegmentMetadata(this.#log, number);
    const { trailer } = metadata;
    if (trailer.sealAt !== end.lastFrame || trailer.seal !== end.previous)
      throw corruptionError(path, end.end, "its trailer does not match its seal");
    this.#sealedSegments.push(metadata);
  }

  #checkpoint(
    records: FrameRecords,
    number: number,
    size: number,
    isOldest: boolean,
  ): ReturnType<LogState["loadCheckpoint"]> {
    this.#reportFrame("checkpoint", records, number);
    if (!this.#resumes)
      return isOldest ? this.#state.loadCheckpoint(records) : this.#state.matchCheckpoint(records);
    // Keep the old state, which matches the valid prefix, until the new one has loaded.
    const state = new LogState();
    addSealed(state, this.#sealedSegments);
    state.segments.add(number, size, 0);
    const inconsistency =
      state.loadCheckpoint(records) ?? indexSealed(state, this.#sealedSegments, number);
    if (inconsistency !== null) return inconsistency;
    this.#state = state;
    this.#resumes = false;
    return null;
  }

  #commit(records: FrameRecords, number: number): ReturnType<LogState["applyCommit"]> {
    this.#reportFrame("commit", records, number);
    return this.#state.applyCommit(records, number);
  }

  #reportFrame(kind: "checkpoint" | "commit", records: FrameRecords, segment: number): void {
    this.#frames++;
    this.#count += records.count;
    this.#watcher.onFrame?.(kind, segment, records);
  }
}

/** Reads the live entries of the given segments and rejects if one is corrupt. */
async function checkLiveEntries(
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

/** Summarizes the topics of a recovered or replayed log. */
export function summarize(state: LogState): TopicSummary[] {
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
