import {
  aFunction,
  aPath,
  aSignal,
  between,
  boolean,
  checkArgument,
  checkDependencies,
  checkOptions,
  maxTimerMs,
  sleep,
  toHex,
} from "@octopii/common";
import type { Scheduler } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { isWalrusError, WalrusError } from "../errors.js";
import { withFile } from "../files.js";
import { FrameKind, segmentHeaderBytes } from "../format/format.js";
import { segmentSeed } from "../format/segment-header.js";
import type { LogDirectory } from "../recovery/directory.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { ScanWindow } from "../recovery/scan-window.js";
import { readHeader } from "../recovery/segment-metadata.js";
import { isOutOfDescriptors } from "../write/atomic-file.js";
import { FrameRecords } from "../write/frame-records.js";
import { type DumpedRecord, emitRecords, RecordReceiver, TopicNames } from "./dumped-record.js";
import { listLog, type ToolDependencies } from "./log-directory.js";

/** Options of {@link tailWalrus}. */
export interface TailLogOptions {
  /** Stops following. Without it, the promise never resolves. */
  readonly signal?: AbortSignal | undefined;
  /** The delay between polls. Default 200. */
  readonly pollIntervalMs?: number | undefined;
  /** Whether to skip the records that already exist. Default true. */
  readonly onlyNew?: boolean | undefined;
  /**
   * Backpressure: awaited after the records of each frame. Must not reject. Default: no waiting.
   */
  readonly ready?: (() => Promise<void>) | undefined;
}

/** Injected dependencies of {@link tailWalrus}. */
export interface TailLogDependencies extends ToolDependencies {
  readonly scheduler?: Scheduler | undefined;
}

/**
 * Calls `onRecord` for records as they are written, possibly by another process, until the signal
 * aborts. Read-only and takes no lock.
 *
 * A frame is reported once it is complete in the file, which may be before it is durable. Segments
 * removed before they are read are skipped, as is the rest of a corrupt segment.
 * @param onRecord - its error rejects the call. Promises that it returns are awaited after each
 *   frame, so the calls for one frame overlap.
 * @throws {WalrusError} `OCTOPII_WALRUS_WRONG_LOG` if a log with another ID replaces the log;
 *   `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function tailWalrus(
  directory: string,
  onRecord: (record: DumpedRecord) => void,
  options: TailLogOptions = {},
  dependencies: TailLogDependencies = {},
): Promise<void> {
  checkArgument("tailWalrus()", "directory", directory, aPath);
  checkArgument("tailWalrus()", "onRecord", onRecord, aFunction);
  checkOptions("tailWalrus()", options, {
    signal: aSignal,
    pollIntervalMs: between(0, maxTimerMs),
    onlyNew: boolean,
    ready: aFunction,
  });
  checkDependencies("tailWalrus()", dependencies);
  const { signal, pollIntervalMs = 200, onlyNew = true } = options;
  const scheduler = dependencies.scheduler ?? systemScheduler;
  const follower = new LogFollower(directory, dependencies, onRecord, options);
  let silent = onlyNew;
  const advance = async (): Promise<void> => {
    if (await follower.advance(silent)) silent = false;
  };
  await advance();
  const isOver = (): boolean => signal?.aborted === true;
  while (!isOver()) {
    await sleep(scheduler, pollIntervalMs, signal);
    if (!isOver()) await advance();
  }
}

class LogFollower {
  readonly #directory: string;
  readonly #dependencies: ToolDependencies;
  readonly #receiver: RecordReceiver;
  readonly #options: TailLogOptions;
  readonly #names = new TopicNames();
  readonly #records = new FrameRecords();
  #logId: string | null = null;
  #segment = 0;
  #offset = segmentHeaderBytes;

  constructor(
    directory: string,
    dependencies: ToolDependencies,
    onRecord: (record: DumpedRecord) => void,
    options: TailLogOptions,
  ) {
    this.#directory = directory;
    this.#dependencies = dependencies;
    this.#receiver = new RecordReceiver(onRecord);
    this.#options = options;
  }

  /**
   * Reads all new complete frames.
   * @param silent - emits nothing, and starts at the last segment, whose checkpoint names all
   *   topics.
   * @returns false if the process is out of file descriptors. The next call then catches up.
   */
  async advance(silent: boolean): Promise<boolean> {
    const log = await listLog(this.#directory, this.#dependencies);
    const { segments } = log.contents;
    for (const number of segments.slice(silent ? -1 : 0)) {
      if (this.#options.signal?.aborted === true) break;
      // The last segment is always opened, because its header shows whether the log was replaced.
      if (number < this.#segment && number !== segments.at(-1)) continue;
      if (number > this.#segment) {
        this.#segment = number;
        this.#offset = segmentHeaderBytes;
      }
      try {
        await this.#read(number, log, silent);
      } catch (error) {
        // If `onRecord` threw, reject with its own error, which must not count as a failed read.
        this.#receiver.rethrow();
        // Skip a corrupt segment, which `verifyWalrus` reports, and a dead segment that was
        // removed.
        const { cause } = error as { readonly cause?: { readonly code?: unknown } };
        if (isOutOfDescriptors(cause)) return false;
        if (!isWalrusError(error, "OCTOPII_WALRUS_CORRUPT") && cause?.code !== "ENOENT")
          throw error;
      }
    }
    return true;
  }

  /** The position and the topic names are valid only in the log that they were read from. */
  #checkLogId(found: string): void {
    this.#logId ??= found;
    const expected = this.#logId;
    if (found === expected) return;
    const directory = this.#directory;
    const message = `Log ${expected} in ${directory} was replaced by log ${found}. Start the tail again to follow the new log.`;
    throw new WalrusError("OCTOPII_WALRUS_WRONG_LOG", message, {
      details: { directory, expected, found },
    });
  }

  async #read(
    number: number,
    { fileSystem, hasher, path }: LogDirectory,
    silent: boolean,
  ): Promise<void> {
    await withFile(fileSystem, path(number), async (file, size) => {
      const { logId } = await readHeader(path(number), file, size, number, hasher);
      this.#checkLogId(toHex(logId));
      if (number < this.#segment) return;
      const window = new ScanWindow(file, size);
      const scanner = new FrameScanner(window, segmentSeed(logId, number, hasher), hasher);
      const { signal, ready } = this.#options;
      while (this.#offset < size && signal?.aborted !== true) {
        const frame = await scanner.read(this.#offset, this.#records);
        // Do not advance past a seal, the frame that ends a segment. If the writer crashes before
        // it creates the next segment, recovery truncates the seal, and this reader would miss the
        // commits that replace it.
        if (frame.corrupt || frame.header.kind === FrameKind.seal) return;
        this.#offset = frame.end;
        this.#names.learn(this.#records);
        if (silent || frame.header.kind !== FrameKind.commit) continue;
        emitRecords("commit", number, this.#records, this.#names, this.#receiver.emit);
        await this.#receiver.settle();
        if (ready !== undefined) await ready();
      }
    });
  }
}
