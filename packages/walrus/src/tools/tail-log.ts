import type { Scheduler } from "@octopii/interfaces";
import { systemScheduler } from "@octopii/system";
import { isWalrusError } from "../errors.js";
import { FrameKind, segmentHeaderBytes } from "../format/format.js";
import { segmentSeed } from "../format/segment-header.js";
import { FrameScanner } from "../recovery/frame-scanner.js";
import { withFile } from "../recovery/recovery.js";
import { ScanWindow, windowBytes } from "../recovery/scan-window.js";
import { readHeader } from "../recovery/segment-metadata.js";
import { isShortOfDescriptors } from "../write/directory-syncer.js";
import { FrameRecords } from "../write/frame-records.js";
import { type DumpedRecord, RecordReceiver, recordsOf, TopicNames } from "./dumped-record.js";
import { listLog, type ToolDependencies } from "./log-directory.js";

/** Options of {@link tailWalrus}. */
export interface TailLogOptions {
  /** Ends the following; without it, it never ends. */
  readonly signal?: AbortSignal | undefined;
  /** How long to wait before looking again. Default 200. */
  readonly pollIntervalMs?: number | undefined;
  /** Whether to give only what is written from now on. Default true. */
  readonly onlyNew?: boolean | undefined;
  /** Waited for after the records of each frame, so that a slow receiver need not hold more than those. Must not reject. Default: no waiting. */
  readonly ready?: (() => Promise<void>) | undefined;
}

/** What following needs from outside. */
export interface TailLogDependencies extends ToolDependencies {
  readonly scheduler?: Scheduler | undefined;
}

/**
 * Gives the records of a log as they are written, by another process if need be: takes no lock and changes nothing. A frame is given once
 * all of it is in the file, which may be before it is on stable storage. Segments that are removed before their turn are left out, and so is
 * the rest of one that is corrupt. Resolves when the signal says so.
 * @throws {WalrusError} `OCTOPII_WALRUS_UNSUPPORTED_VERSION`, `OCTOPII_WALRUS_IO_FAILED`
 */
export async function tailWalrus(
  directory: string,
  onRecord: (record: DumpedRecord) => void,
  options: TailLogOptions = {},
  dependencies: TailLogDependencies = {},
): Promise<void> {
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
    await new Promise<void>((resolve) => {
      const timer = scheduler.setTimer(pollIntervalMs, done);
      function done(): void {
        timer.cancel();
        signal?.removeEventListener("abort", done);
        resolve();
      }
      signal?.addEventListener("abort", done, { once: true });
    });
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
   * Reads on as far as there is something whole. @param silent - gives nothing, and begins with the last segment: its head names all topics.
   * @returns false if the process is short of descriptors: the next call reads what this one could not.
   */
  async advance(silent: boolean): Promise<boolean> {
    const log = await listLog(this.#directory, this.#dependencies);
    for (const number of log.contents.segments.slice(silent ? -1 : 0)) {
      if (this.#options.signal?.aborted === true) break;
      if (number < this.#segment) continue;
      if (number > this.#segment) this.#offset = segmentHeaderBytes;
      this.#segment = number;
      try {
        await this.#read(number, log, silent);
      } catch (error) {
        this.#receiver.rethrow();
        // It is corrupt: that is for verify to say. Or it was removed meanwhile, as its entries are gone.
        const { cause } = error as { readonly cause?: { readonly code?: unknown } };
        if (isShortOfDescriptors(cause)) return false;
        if (!isWalrusError(error, "OCTOPII_WALRUS_CORRUPT") && cause?.code !== "ENOENT")
          throw error;
      }
    }
    return true;
  }

  async #read(
    number: number,
    { fileSystem, hasher, path }: Awaited<ReturnType<typeof listLog>>,
    silent: boolean,
  ): Promise<void> {
    await withFile(fileSystem, path(number), async (file, size) => {
      const { logId } = await readHeader(path(number), file, size, number, hasher);
      const window = new ScanWindow(file, size, new Uint8Array(Math.min(size, windowBytes)));
      const scanner = new FrameScanner(window, segmentSeed(logId, number, hasher), hasher);
      const { signal, ready } = this.#options;
      while (this.#offset < size && signal?.aborted !== true) {
        const frame = await scanner.read(this.#offset, this.#records);
        // A seal that no segment follows yet is cut when the log is opened anew, and commits come in its place.
        if (frame.corrupt || frame.header.kind === FrameKind.seal) return;
        this.#offset = frame.end;
        this.#names.learn(this.#records);
        if (silent || frame.header.kind !== FrameKind.commit) continue;
        recordsOf("commit", number, this.#records, this.#names, this.#receiver.give);
        if (ready !== undefined) await ready();
      }
    });
  }
}
