import { corruptionError, isWalrusError, nullIfCorrupt, type WalrusError } from "../errors.js";
import type { CleanShutdownMarker } from "../format/clean-shutdown-marker.js";
import { segmentSeed } from "../format/segment-header.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { readLogName } from "../recovery/log-name.js";
import {
  addSealed,
  checkComplete,
  checkFollows,
  checkMark,
  checkNumbers,
  coverSealed,
  readMark,
  withFile,
} from "../recovery/recovery.js";
import { ScanWindow, windowBytes } from "../recovery/scan-window.js";
import { readHeader, readOutline, type SegmentMetadata } from "../recovery/segment-metadata.js";
import { type LogEnd, SegmentScan } from "../recovery/segment-scan.js";
import { LogState } from "../state/log-state.js";
import type { Corruption } from "../types.js";
import { FrameRecords } from "../write/frame-records.js";
import { buildSeal } from "../write/seal.js";
import type { LogDirectory, Progress } from "./log-directory.js";
import { findUnreadable, type UnreadableEntry } from "./unreadable.js";

/** What a reader of every frame is told. */
export interface ReplayWatcher {
  /** A frame whose checksums are right. @param kind - `checkpoint` or `commit`. */
  onFrame?(kind: "checkpoint" | "commit", segment: number, records: FrameRecords): void;
  onProgress?(progress: Progress): void;
  /** Waited for after each frame. */
  readonly ready?: (() => Promise<void>) | undefined;
}

/** How far a log could be read. */
export interface Replay {
  readonly state: LogState;
  /** As the segments have it; null if there is none. */
  readonly logId: Uint8Array | null;
  /** What the log goes by; null if that cannot be read. */
  readonly id: string | null;
  /** Where the sound part ends, a seal at its end left out; null if there is none. */
  readonly end: LogEnd | null;
  readonly tornBytes: number;
  readonly mark: CleanShutdownMarker | null;
  /** Why it could not be read further, or all that was found wrong with its ends; null if it is sound. */
  readonly problem: WalrusError | null;
  /** Corruption to what does not count any more, at most one place for each segment. It is no problem, and is not looked for where there is one. */
  readonly deadCorruption: readonly Corruption[];
  /** Of each topic the last live entry that is corrupt. */
  readonly unreadable: readonly UnreadableEntry[];
  /** Whether the log is one from end to end, corrupt frames in sealed segments aside: a problem is then one of what is not there or not readable. */
  readonly isWhole: boolean;
  readonly frames: number;
  readonly records: number;
  readonly bytes: number;
}

/** Reads every byte of a log, frame by frame, and holds each statement against the others. Changes nothing. */
export class Replayer {
  readonly #log: LogDirectory;
  readonly #watcher: ReplayWatcher;
  #state = new LogState();
  readonly #records = new FrameRecords();
  #buffer = new Uint8Array(0);
  #spare: Uint8Array | null = null;
  #mark: CleanShutdownMarker | null = null;
  #before: { logId: Uint8Array; seal: bigint } | null = null;
  #end: LogEnd | null = null;
  #tornBytes = 0;
  #isWhole = false;
  readonly #outlines: SegmentMetadata[] = [];
  /** Corrupt segments that were passed over, with what was found there first. */
  readonly #corruption = new Map<number, Corruption>();
  #unreadable: readonly UnreadableEntry[] = [];
  /** Whether the segment that is being read has corrupt bytes, rather than sound ones that make no sense. */
  #isCorrupt = false;
  /** Whether what the log holds is to be taken from the next head, because frames before it could not be read. */
  #resumes = false;
  #frames = 0;
  #count = 0;
  #bytes = 0;

  constructor(log: LogDirectory, watcher: ReplayWatcher = {}) {
    this.#log = log;
    this.#watcher = watcher;
  }

  async run(): Promise<Replay> {
    let problem: WalrusError | null = null;
    try {
      await this.#readAll();
    } catch (error) {
      if (!isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) throw error;
      problem = error;
    }
    const { directory, fileSystem, hasher, contents } = this.#log;
    const logId = this.#before?.logId ?? null;
    let id: string | null = null;
    try {
      if (logId !== null)
        ({ id } = await readLogName(fileSystem, directory, contents, logId, hasher));
    } catch (error) {
      if (!isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) throw error;
      problem ??= error;
    }
    return {
      state: this.#state,
      logId,
      id,
      end: this.#end,
      tornBytes: this.#tornBytes,
      mark: this.#mark,
      problem,
      deadCorruption: problem === null ? [...this.#corruption.values()] : [],
      unreadable: this.#unreadable,
      isWhole: this.#isWhole,
      frames: this.#frames,
      records: this.#count,
      bytes: this.#bytes,
    };
  }

  async #readAll(): Promise<void> {
    const { directory, fileSystem, hasher, contents, path } = this.#log;
    const numbers = contents.segments;
    let markProblem: unknown = null;
    if (contents.marked) {
      this.#mark = await readMark(fileSystem, directory, hasher).catch((error: unknown) => {
        markProblem = error;
        return nullIfCorrupt(error);
      });
    }
    const totalBytes = await this.#sizeOf(numbers);
    let gap: unknown = null;
    try {
      checkNumbers(directory, numbers, this.#mark);
    } catch (error) {
      gap = error;
    }
    for (const [at, number] of numbers.entries()) {
      if (number !== (numbers[0] ?? 0) + at) break;
      try {
        await this.#segment(number, at === numbers.length - 1, totalBytes);
      } catch (error) {
        if (at < numbers.length - 1 && (await this.#passOver(number, error))) continue;
        // What is missing is the reason why the last one that is there does not fit.
        throw gap !== null &&
          at === numbers.length - 1 &&
          isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")
          ? gap
          : error;
      }
    }
    if (gap !== null) throw gap;
    this.#isWhole = true;
    if (markProblem !== null) throw markProblem;
    if (this.#end === null) return;
    await this.#checkCorrupt();
    checkComplete(directory, numbers[0] ?? 0, this.#state);
    if (this.#mark !== null && this.#before !== null)
      checkMark(path(this.#end.segment), this.#mark, this.#before.logId, this.#end);
  }

  /**
   * Frames of a sealed segment are needed for nothing but its live entries, which its index finds, so reading goes on with the next head. A corrupt
   * index is another matter: it can be made anew, as long as it is known what the frames before it led to.
   */
  async #passOver(number: number, error: unknown): Promise<boolean> {
    if (!this.#isCorrupt || !isWalrusError(error, "OCTOPII_WALRUS_CORRUPT")) return false;
    let outline: SegmentMetadata;
    try {
      outline = await this.#outline(number);
    } catch (failure) {
      if (!isWalrusError(failure, "OCTOPII_WALRUS_CORRUPT")) throw failure;
      return false;
    }
    if (this.#end?.segment === number && this.#end.end === outline.trailer.sealAt) return false;
    const { offset, problem } = error.details ?? {};
    this.#corruption.set(number, {
      file: this.#log.path(number),
      offset: Number(offset),
      problem: String(problem),
    });
    this.#outlines.push(outline);
    this.#before = { logId: outline.header.logId, seal: outline.trailer.seal };
    this.#bytes += outline.size;
    this.#resumes = true;
    return true;
  }

  #outline(number: number): Promise<SegmentMetadata> {
    const path = this.#log.path(number);
    return withFile(this.#log.fileSystem, path, (file, size) =>
      readOutline(path, file, size, number, this.#log.hasher),
    );
  }

  /** Whether anything live is corrupt in the segments that were passed over. */
  async #checkCorrupt(): Promise<void> {
    if (this.#corruption.size === 0 || this.#before === null) return;
    this.#unreadable = await findUnreadable(
      this.#log,
      this.#state,
      this.#before.logId,
      new Set(this.#corruption.keys()),
    );
    const [first] = this.#unreadable;
    if (first !== undefined) throw first.error;
  }

  async #sizeOf(numbers: readonly number[]): Promise<number> {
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
        { path, number, headerChecksum: header.checksum, isLast, clean: this.#mark !== null },
        window,
        new FrameScanner(window, seed, hasher),
        this.#records,
        {
          checkpoint: (records) => this.#checkpoint(records, number, size, isOldest),
          commit: (records) => this.#commit(records, number),
          seal: (end, sealed) => {
            const place = {
              seed,
              position: end.end,
              previous: end.previous,
              durable: sealed.durable,
            };
            if (
              buildSeal(this.#state, number, place, hasher).checksum === sealed.checksum ||
              isLast
            )
              return null;
            return {
              problem: "its directory does not say what is in the segment",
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
      const end = await thenSettled(window, scan.run());
      this.#bytes += size;
      if (isLast)
        this.#tornBytes =
          this.#mark === null ? await thenSettled(window, scan.tornBytes(end.end)) : 0;
      else await this.#checkTrailer(path, number, end);
      this.#before = { logId: header.logId, seal: end.previous };
    });
  }

  async #checkTrailer(path: string, number: number, end: LogEnd): Promise<void> {
    const outline = await this.#outline(number);
    const { trailer } = outline;
    if (trailer.sealAt !== end.lastFrame || trailer.seal !== end.previous)
      throw corruptionError(path, end.end, "its trailer is that of another seal");
    this.#outlines.push(outline);
  }

  #checkpoint(
    records: FrameRecords,
    number: number,
    size: number,
    isOldest: boolean,
  ): ReturnType<LogState["loadCheckpoint"]> {
    this.#note("checkpoint", records, number);
    if (!this.#resumes)
      return isOldest ? this.#state.loadCheckpoint(records) : this.#state.matchCheckpoint(records);
    // Until here the old state stands, as that at the end of what is sound.
    const state = new LogState();
    addSealed(state, this.#outlines);
    state.segments.add(number, size, 0);
    const misfit =
      state.loadCheckpoint(records) ?? coverSealed(state, this.#outlines, number, this.#log.path);
    if (misfit !== null) return misfit;
    this.#state = state;
    this.#resumes = false;
    return null;
  }

  #commit(records: FrameRecords, number: number): ReturnType<LogState["applyCommit"]> {
    this.#note("commit", records, number);
    return this.#state.applyCommit(records, number);
  }

  #note(kind: "checkpoint" | "commit", records: FrameRecords, segment: number): void {
    this.#frames++;
    this.#count += records.count;
    this.#watcher.onFrame?.(kind, segment, records);
  }
}

/** What a scan comes to, once nothing is being read ahead for it any more: the file is closed then. */
async function thenSettled<Value>(
  window: { settled(): Promise<unknown> },
  scan: Promise<Value>,
): Promise<Value> {
  try {
    return await scan;
  } finally {
    await window.settled();
  }
}
