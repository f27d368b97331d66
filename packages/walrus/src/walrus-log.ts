import type { Clock, FileLock, FileSystem, Logger, Scheduler } from "@octopii/interfaces";
import { CursorRegistry } from "./cursors/cursor-registry.js";
import { ioError, WalrusError } from "./errors.js";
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
import { AppendAdmission } from "./write/append-admission.js";
import { checkIndex } from "./write/batch-plan.js";
import { CommitQueue } from "./write/commit-queue.js";
import type { DirectorySyncer } from "./write/directory-syncer.js";
import { DiskBudget } from "./write/disk-budget.js";
import { LogWriter } from "./write/log-writer.js";
import type { SegmentWriter } from "./write/segment-writer.js";
import { SyncPolicy } from "./write/sync-policy.js";
import { writeCleanShutdownMarker } from "./write/whole-file.js";

/** What opening has made ready. */
export interface WalrusParts {
  readonly config: WalrusConfig;
  readonly fileSystem: FileSystem;
  readonly directory: string;
  readonly names: DirectorySyncer;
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
  readonly #policy: SyncPolicy;
  readonly #files: SegmentFiles;
  readonly #budget: DiskBudget;
  readonly #admission: AppendAdmission;
  readonly #writer: LogWriter;
  readonly #reader: LogReader;
  readonly #reclaimer: Reclaimer;
  readonly #cursors: CursorRegistry;
  #closing: Promise<void> | null = null;
  #closed = false;

  constructor(parts: WalrusParts) {
    const { config, fileSystem, hasher, scheduler, state, segments } = parts;
    const seed = (number: number): bigint => segments.seed(number);
    const kick = (): void => this.#writer.kick();
    this.#parts = parts;
    this.#files = new SegmentFiles(fileSystem, config.directory);
    const index = new IndexCache(this.#files, hasher, seed, config.indexCacheBytes);
    this.#policy = new SyncPolicy(config, scheduler, () => this.#syncLater());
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
    this.#admission = new AppendAdmission(state, this.#queue, config, this.#budget);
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
    const own = { admission: this.#admission, budget: this.#budget, kick };
    const isStopping = (): boolean =>
      this.#closing !== null || this.#writer.failure !== null || this.#budget.isOutrun;
    this.#cursors = new CursorRegistry({ reader: this.#reader, checkOpen, ...own, ...parts });
    this.#reclaimer = new Reclaimer({
      files: this.#files,
      index,
      rewriter: new Rewriter(state, this.#reader, this.#admission, kick, isStopping),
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
      const appended = this.#admission.append(
        topic,
        payload,
        options?.sync ?? this.#policy.syncsEveryCall,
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
      const appended = this.#admission.batch(
        operations,
        options?.sync ?? this.#policy.syncsEveryCall,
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
      const truncated = this.#admission.truncate(
        operation,
        options?.sync ?? this.#policy.syncsEveryCall,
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
    const bounds = this.#admission.bounds(topic);
    return bounds === undefined ? { ...unknownTopic } : { first: bounds.first, next: bounds.next };
  }

  count(topic: string): number {
    const { first, next } = this.bounds(topic);
    return next - first;
  }

  topics(): string[] {
    return this.#admission.names();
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

  async sync(): Promise<void> {
    this.#checkOpen();
    const passed = this.#budget.passed();
    if (passed !== null) await passed;
    const barrier = this.#admission.barrier(true);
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
      topics: this.#admission.names().length,
      segments: segments.count,
      firstSegment: segments.first,
      lastSegment: segments.last,
      bytes: segments.bytes,
      liveBytes: segments.liveBytes,
      queuedBytes: this.#queue.queuedBytes,
      waitingBytes: this.#budget.waitingBytes,
      unsyncedBytes: this.#writer.active.unsyncedBytes,
      syncs: this.#writer.syncs,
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
  #syncLater(): void {
    this.#admission.barrier(true).catch(() => undefined);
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
    const message = `The log in ${directory} takes nothing since a write or sync failed; close it, check the disk, and open it again.`;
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
      // Whoever was told "written" and not "synced" has nobody else to hear it from.
      else if (this.#writer.active.unsyncedBytes > 0)
        throw this.#writer.failure.cause ?? this.#writer.failure;
    } catch (error) {
      throw ioError("close the log in", directory, error, "unknown");
    } finally {
      this.#policy.stop();
      this.#closed = true;
      await this.#parts.lock.release().catch((error: unknown) => {
        throw ioError("give back the directory", directory, error, "unknown");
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

  async #syncAll(): Promise<void> {
    const barrier = this.#admission.barrier(true).catch(() => undefined);
    this.#writer.kick();
    await barrier;
  }

  /** Everything that was taken is on stable storage, or its callers have heard why not. */
  async #settle(): Promise<void> {
    await this.#syncAll();
    const checkpoints = this.#cursors.checkpointAll();
    this.#writer.kick();
    await checkpoints;
    await this.#reclaimer.settled();
    // What the last step of reclaiming had in hand.
    await this.#syncAll();
    // That may have made a segment removable. Whoever opens the log next must not meet its removal.
    await this.#reclaimer.settled();
  }

  async #writeMark(): Promise<void> {
    const { number, end, previous } = this.#writer.active;
    await writeCleanShutdownMarker(this.#parts, {
      logId: this.#parts.logId,
      segment: number,
      end,
      last: previous,
    });
  }
}
