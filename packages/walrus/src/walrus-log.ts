import type { Clock, FileLock, FileSystem, Logger, Scheduler } from "@octopii/interfaces";
import { CursorBook } from "./cursors/cursor-book.js";
import { ioFailed, WalrusError } from "./errors.js";
import type { Hasher } from "./format/hasher.js";
import type { WalrusConfig } from "./options.js";
import { Changes } from "./read/changes.js";
import { IndexCache } from "./read/index-cache.js";
import { LogReader } from "./read/log-reader.js";
import { SegmentFiles } from "./read/segment-files.js";
import { Follower } from "./read/tail.js";
import { Reclaimer } from "./reclaim/reclaimer.js";
import { Rewriter } from "./reclaim/rewriter.js";
import type { LogState } from "./state/log-state.js";
import type { LiveCursor } from "./state/topic-index.js";
import type {
  AppendOptions,
  BatchOperation,
  Cursor,
  CursorOptions,
  Entry,
  IndexRange,
  ReadOptions,
  TailOptions,
  Walrus,
  WalrusStatus,
} from "./types.js";
import type { ActiveSegment } from "./write/active-segment.js";
import { checkIndex } from "./write/batch-plan.js";
import { CommitQueue } from "./write/commit-queue.js";
import type { DirectoryFlusher } from "./write/directory-flusher.js";
import { DiskBudget } from "./write/disk-budget.js";
import { FlushPolicy } from "./write/flush-policy.js";
import { Intake } from "./write/intake.js";
import { LogWriter } from "./write/log-writer.js";
import type { SegmentWriter } from "./write/segment-writer.js";
import { writeCleanMark } from "./write/whole-file.js";

/** What opening has made ready. */
export interface WalrusParts {
  readonly config: WalrusConfig;
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly names: DirectoryFlusher;
  readonly clock: Clock;
  readonly scheduler: Scheduler;
  readonly logger: Logger | null;
  readonly hasher: Hasher;
  readonly lock: FileLock;
  readonly state: LogState;
  /** As the segments have it. */
  readonly logId: Uint8Array;
  /** What the log goes by. */
  readonly id: string;
  readonly segments: SegmentWriter;
  readonly active: ActiveSegment;
  readonly recovery: WalrusStatus["recovery"];
}

const unknownTopic: IndexRange = { first: 1, next: 1 };

/** The log: takes calls and hands them to the parts that do the work. */
export class WalrusLog implements Walrus {
  readonly #parts: WalrusParts;
  readonly #queue = new CommitQueue();
  readonly #changes = new Changes();
  readonly #policy: FlushPolicy;
  readonly #files: SegmentFiles;
  readonly #budget: DiskBudget;
  readonly #intake: Intake;
  readonly #writer: LogWriter;
  readonly #reader: LogReader;
  readonly #reclaimer: Reclaimer;
  readonly #cursors: CursorBook;
  #closing: Promise<void> | null = null;
  #closed = false;

  constructor(parts: WalrusParts) {
    const { config, fileSystem, hasher, scheduler, state, segments } = parts;
    const seed = (number: number): bigint => segments.seed(number);
    const kick = (): void => this.#writer.kick();
    this.#parts = parts;
    this.#files = new SegmentFiles(fileSystem, config.directory);
    const index = new IndexCache(this.#files, hasher, seed, config.indexCacheBytes);
    this.#policy = new FlushPolicy(config, scheduler, () => this.#flushLater());
    const checkOpen = (): void => this.#checkOpen();
    // Here and below what is named comes before what is spread: the other way round takes the engine twenty times as long.
    this.#budget = new DiskBudget({
      queue: this.#queue,
      checkOpen,
      kick,
      reclaim: () => this.#reclaimer.consider(),
      isReclaiming: () => this.#reclaimer.isRunning,
      onFull: () => this.#cursors.releaseConsumed(),
      isReleasing: () => this.#cursors.isReleasing,
      ...parts,
    });
    this.#intake = new Intake(state, this.#queue, config, this.#budget);
    this.#reader = new LogReader(state, this.#files, index, hasher, seed);
    const { segmentBytes, blocking } = config;
    const onSettled = (): void => this.#settled();
    const onSealed = index.hold.bind(index);
    this.#writer = new LogWriter(
      {
        segmentBytes,
        overlaps: !blocking,
        queue: this.#queue,
        policy: this.#policy,
        onSealed,
        onSettled,
        ...parts,
      },
      parts.active,
    );
    const own = { intake: this.#intake, budget: this.#budget, kick };
    const isStopping = (): boolean =>
      this.#closing !== null || this.#writer.failure !== null || this.#budget.isOutrun;
    this.#cursors = new CursorBook({ reader: this.#reader, checkOpen, ...own, ...parts });
    this.#reclaimer = new Reclaimer({
      files: this.#files,
      index,
      rewriter: new Rewriter(state, this.#reader, this.#intake, kick, isStopping),
      isPoisoned: () => this.#writer.failure !== null,
      isClosing: () => this.#closing !== null,
      isSynced: () => this.#writer.active.unsyncedBytes === 0,
      poison: (error) => this.#writer.poison(error),
      ...own,
      ...parts,
    });
    this.#reclaimer.consider();
  }

  append(topic: string, payload: Uint8Array, options?: AppendOptions): Promise<number> {
    try {
      this.#checkOpen();
      options?.signal?.throwIfAborted();
      const appended = this.#intake.append(
        topic,
        payload,
        options?.flush ?? this.#policy.flushesEveryCall,
        options?.signal,
      );
      this.#writer.kick();
      return appended;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  appendBatch(
    operations: readonly BatchOperation[],
    options?: AppendOptions,
  ): Promise<readonly IndexRange[]> {
    try {
      this.#checkOpen();
      options?.signal?.throwIfAborted();
      const appended = this.#intake.batch(
        operations,
        options?.flush ?? this.#policy.flushesEveryCall,
        options?.signal,
      );
      this.#writer.kick();
      return appended;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  truncateBack(topic: string, index: number, options?: AppendOptions): Promise<void> {
    return this.#truncate({ topic, truncateBack: index }, options);
  }

  truncateFront(topic: string, index: number, options?: AppendOptions): Promise<void> {
    return this.#truncate({ topic, truncateFront: index }, options);
  }

  /** Gives the very promise that the write resolves: one that is chained to it would resolve after those of later appends. */
  #truncate(operation: BatchOperation, options?: AppendOptions): Promise<void> {
    try {
      this.#checkOpen();
      options?.signal?.throwIfAborted();
      const truncated = this.#intake.truncate(
        operation,
        options?.flush ?? this.#policy.flushesEveryCall,
      );
      this.#writer.kick();
      return truncated;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  async get(topic: string, index: number): Promise<Entry | null> {
    this.#checkOpen();
    checkIndex(index);
    const known = this.#parts.state.topic(topic);
    if (known === undefined || index < known.first) return null;
    const [entry] = await this.#reader.read(topic, index, { maxEntries: 1 });
    return entry ?? null;
  }

  async read(topic: string, from: number, options: ReadOptions = {}): Promise<Entry[]> {
    this.#checkOpen();
    checkIndex(from);
    return this.#reader.read(topic, from, options);
  }

  async readReverse(topic: string, from: number, options: ReadOptions = {}): Promise<Entry[]> {
    this.#checkOpen();
    checkIndex(from);
    return this.#reader.readReverse(topic, from, options);
  }

  async *entries(
    topic: string,
    from: number,
    options: ReadOptions = {},
  ): AsyncIterableIterator<Entry> {
    let next = from;
    for (
      let batch = await this.read(topic, next, options);
      batch.length > 0;
      batch = await this.read(topic, next, options)
    ) {
      yield* batch;
      next += batch.length;
    }
  }

  tail(topic: string, from: number, options: TailOptions = {}): AsyncIterableIterator<Entry> {
    this.#checkOpen();
    checkIndex(from);
    const { state } = this.#parts;
    const followed = {
      read: (next: number, limits: TailOptions) => this.read(topic, next, limits),
      until: (isDue: () => boolean, signal: AbortSignal) => this.#changes.until(isDue, signal),
      isClosed: () => this.#closing !== null,
      hasFailed: () => this.#writer.failure !== null,
      bounds: () => state.topic(topic) ?? unknownTopic,
      cuts: () => state.topic(topic)?.cuts ?? 0,
      following: (index: number) => state.topic(topic)?.following(index) ?? index,
      watch: (place: LiveCursor) => state.watch(topic, place),
      unwatch: (place: LiveCursor) => state.unwatch(topic, place),
    };
    return new Follower(followed, from, options);
  }

  bounds(topic: string): IndexRange {
    const bounds = this.#intake.bounds(topic);
    return bounds === undefined ? { ...unknownTopic } : { first: bounds.first, next: bounds.next };
  }

  count(topic: string): number {
    const { first, next } = this.bounds(topic);
    return next - first;
  }

  topics(): string[] {
    return this.#intake.names();
  }

  cursor(topic: string, name: string, options: CursorOptions = {}): Cursor {
    this.#checkOpen();
    return this.#cursors.open(topic, name, options);
  }

  cursors(topic: string): ReadonlyMap<string, number> {
    return new Map(this.#parts.state.topic(topic)?.cursors);
  }

  async dropCursor(topic: string, name: string): Promise<void> {
    this.#checkOpen();
    await this.#cursors.drop(topic, name);
  }

  async flush(): Promise<void> {
    this.#checkOpen();
    const passed = this.#budget.passed();
    if (passed !== null) await passed;
    const barrier = this.#intake.barrier(true);
    this.#writer.kick();
    await barrier;
  }

  status(): WalrusStatus {
    const { config, id, recovery, state } = this.#parts;
    const { segments } = state;
    return {
      state: this.#state(),
      directory: config.directory,
      logId: id,
      topics: this.#intake.names().length,
      segments: segments.count,
      firstSegment: segments.first,
      lastSegment: segments.last,
      bytes: segments.bytes,
      liveBytes: segments.liveBytes,
      queuedBytes: this.#queue.queuedBytes,
      waitingBytes: this.#budget.waitingBytes,
      unflushedBytes: this.#writer.active.unsyncedBytes,
      flushes: this.#writer.flushes,
      records: this.#writer.recordsWritten,
      recovery,
    };
  }

  close(): Promise<void> {
    if (this.#closing === null) {
      this.#closing = this.#close();
      // Whoever waits for room hears that there will be none.
      this.#budget.serve();
    }
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  #settled(): void {
    this.#changes.notify();
    this.#reclaimer.consider();
    this.#budget.serve();
  }

  /** The interval is over. Whoever calls next hears of a failure. */
  #flushLater(): void {
    this.#intake.barrier(true).catch(() => undefined);
    this.#writer.kick();
  }

  #state(): WalrusStatus["state"] {
    if (this.#closed) return "closed";
    if (this.#closing !== null) return "closing";
    return this.#writer.failure === null ? "open" : "poisoned";
  }

  #checkOpen(): void {
    const { directory } = this.#parts.config;
    if (this.#closing !== null) {
      throw new WalrusError(
        "OCTOPII_WALRUS_CLOSED",
        `The log in ${directory} is closed; open it again.`,
        { outcome: "failed" },
      );
    }
    const failure = this.#writer.failure;
    if (failure === null) return;
    const message = `The log in ${directory} takes nothing since a write or flush failed; close it, check the disk, and open it again.`;
    throw new WalrusError("OCTOPII_WALRUS_POISONED", message, {
      outcome: "failed",
      cause: failure,
    });
  }

  async #close(): Promise<void> {
    const { directory } = this.#parts.config;
    try {
      await this.#settle();
      this.#changes.notify();
      await this.#closeFiles();
      if (this.#writer.failure === null) await this.#writeMark();
      // Whoever was told "written" and not "flushed" has nobody else to hear it from.
      else if (this.#writer.active.unsyncedBytes > 0)
        throw this.#writer.failure.cause ?? this.#writer.failure;
    } catch (error) {
      throw ioFailed("close the log in", directory, error, "unknown");
    } finally {
      this.#policy.stop();
      this.#closed = true;
      await this.#parts.lock.release().catch((error: unknown) => {
        throw ioFailed("give back the directory", directory, error, "unknown");
      });
    }
  }

  async #closeFiles(): Promise<void> {
    try {
      await this.#files.close();
      if (this.#writer.failure === null) await this.#writer.active.trim();
    } finally {
      await this.#writer.active.close();
    }
  }

  async #flushAll(): Promise<void> {
    const barrier = this.#intake.barrier(true).catch(() => undefined);
    this.#writer.kick();
    await barrier;
  }

  /** Everything that was taken is on stable storage, or its callers have heard why not. */
  async #settle(): Promise<void> {
    await this.#flushAll();
    const checkpoints = this.#cursors.checkpointAll();
    this.#writer.kick();
    await checkpoints;
    await this.#reclaimer.settled();
    // What the last step of reclaiming had in hand.
    await this.#flushAll();
    // That may have made a segment removable. Whoever opens the log next must not meet its removal.
    await this.#reclaimer.settled();
  }

  async #writeMark(): Promise<void> {
    const { number, end, previous } = this.#writer.active;
    await writeCleanMark(this.#parts, {
      logId: this.#parts.logId,
      segment: number,
      end,
      last: previous,
    });
  }
}
