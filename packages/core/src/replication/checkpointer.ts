import {
  concatBytes,
  hashBytes,
  hashText,
  readU32,
  readU64,
  trackFileOperation,
  writeU32,
  writeU64,
} from "@octopii/common";
import type { Logger, Scheduler } from "@octopii/interfaces";
import type { Entry, Index, Term } from "@octopii/raft";
import type { StatePersistence } from "../types/state-machine.ts";

/** Applied commands are persisted after this delay, or once they reach `batchBytes`. */
const delayMs = 100;
const batchBytes = 1024 * 1024;
/** Applying pauses while this much waits for a running `persist()`. */
const maxPendingBytes = 4 * batchBytes;
/**
 * `checksum u32, index u64, term u64, count u32, snapshot index u64, bytes since u64`,
 * little-endian. `count` control indexes (u64) and core's replicated state follow.
 */
const headerBytes = 40;
const formatVersion = 3;

/** A checkpoint that this node wrote for its current log. */
export interface StoredCheckpoint {
  readonly index: Index;
  readonly term: Term;
  /** The log's membership and skip entries, in order. A restart reads no other applied entries. */
  readonly controlIndexes: readonly Index[];
  /** The index at which the last snapshot began, and the size of the commands since then. */
  readonly snapshotIndex: Index;
  readonly bytesSinceSnapshot: number;
  /** Core's replicated state, encoded as in a snapshot. */
  readonly state: Uint8Array;
}

/** The dependencies of {@link Checkpointer}. */
export interface CheckpointerDependencies {
  readonly scheduler: Scheduler;
  /**
   * Identifies the cluster, the data directory and the log. An index means nothing in another log,
   * so the checksum covers this value, and a checkpoint from elsewhere fails the check.
   */
  getScope(): string;
  /** The index before the log's first entry. */
  getCompactedIndex(): Index;
  /** Encodes core's replicated state; null if the state may be half modified. */
  encodeState(): Uint8Array[] | null;
  /** Stops the node. */
  fail(error: unknown): void;
}

/**
 * Decides when a state machine with `persistence` writes its state to disk, so that a restart need
 * not replay the log. Each `persist()` stores a checkpoint together with the writes. The checkpoint
 * holds the last applied index and core's own replicated state, such as the sessions.
 *
 * A restart continues after that index. If the stored state had more or fewer commands than the
 * checkpoint says, they would be applied twice or never. This class therefore calls `persist()` one
 * at a time, and writes a checkpoint only between two batches of entries. It writes none while the
 * state machine is halted or damaged, and stores an empty one before the state is replaced. Losing
 * a checkpoint is safe, because the snapshot and the log can rebuild the state.
 */
export class Checkpointer {
  readonly #persistence: StatePersistence;
  readonly #deps: CheckpointerDependencies;
  readonly #controlIndexes = new Set<Index>();
  #stored: Uint8Array | null = null;
  #hasCheckpoint = false;
  #index: Index = 0;
  #term: Term = 0;
  /** The index in the latest call of `persist()`. */
  #submittedIndex: Index = 0;
  #pendingBytes = 0;
  #snapshotIndex: Index = 0;
  #bytesSinceSnapshot = 0;
  /** The state is changing and matches no index. */
  #isApplying = false;
  #isDue = false;
  #timer: ReturnType<Scheduler["setTimer"]> | null = null;
  /** The running `persist()`. It stays set after a failure, so that no other call follows. */
  #persisting: Promise<void> | null = null;
  /** Called with the next `persist()`, which covers everything applied so far. */
  #waiters: ((persisting: Promise<void>) => void)[] = [];
  /** The state is damaged, or is being repaired while Raft goes on. */
  #isSuspended = false;
  #isLogCorrupt = false;
  #isClosed = false;

  constructor(persistence: StatePersistence, deps: CheckpointerDependencies) {
    this.#persistence = persistence;
    this.#deps = deps;
  }

  async open(directory: string, logger: Logger): Promise<void> {
    this.#stored = await this.#persistence.open(directory, logger);
    this.#hasCheckpoint = this.#stored?.length !== 0 && this.#stored !== null;
  }

  /** Returns the checkpoint found by {@link open}; null if it is corrupt or has another scope. */
  takeStored(): StoredCheckpoint | null {
    const bytes = this.#stored;
    this.#stored = null;
    if (!(bytes instanceof Uint8Array) || bytes.length < headerBytes) return null;
    if (readU32(bytes, 0) !== this.#computeChecksum(bytes)) return null;
    const length = readU32(bytes, 20);
    const controlIndexes = Array.from({ length }, (_, i) => readU64(bytes, headerBytes + 8 * i));
    const state = bytes.subarray(headerBytes + 8 * length);
    const [index, term] = [readU64(bytes, 4), readU64(bytes, 12)];
    const [snapshotIndex, bytesSinceSnapshot] = [readU64(bytes, 24), readU64(bytes, 32)];
    return { index, term, controlIndexes, snapshotIndex, bytesSinceSnapshot, state };
  }

  /** Records a membership or skip entry that was loaded or applied. */
  addControlIndex(index: Index): void {
    this.#controlIndexes.add(index);
  }

  /**
   * Makes {@link close} discard the checkpoint. The next start then reads the whole log and finds
   * the corruption, instead of resuming and failing at the same entry again.
   */
  reportCorruptLog(): void {
    this.#isLogCorrupt = true;
  }

  /** While suspended, no checkpoint is written, and {@link close} discards the stored one. */
  setSuspended(isSuspended: boolean): void {
    this.#isSuspended = isSuspended;
    if (this.#isDue) this.#persistIfIdle();
  }

  /** Records that the state has been replaced, and matches no index until {@link afterApply}. */
  expectApplied(): void {
    this.#isApplying = true;
  }

  /** Records that the node continues from a stored checkpoint. */
  resumeAt({ index, term, snapshotIndex, bytesSinceSnapshot }: StoredCheckpoint): void {
    this.#index = this.#submittedIndex = index;
    this.#term = term;
    this.#snapshotIndex = snapshotIndex;
    this.#bytesSinceSnapshot = bytesSinceSnapshot;
  }

  /** Records that a snapshot of the applied state begins. */
  beginSnapshot(): void {
    this.#snapshotIndex = this.#index;
    this.#bytesSinceSnapshot = 0;
  }

  /** Call before a batch is applied. Returns a promise if the batch must wait for the disk. */
  beforeApply(): Promise<void> | null {
    const mustWait = !this.#persistence.concurrent || this.#pendingBytes >= maxPendingBytes;
    const running = mustWait ? this.#persisting : null;
    if (running !== null) return running.then(() => this.beforeApply() ?? undefined);
    this.#isApplying = true;
    return null;
  }

  /** Call with the commands of a batch, before {@link afterApply}. */
  countApplied(commands: readonly Entry[]): void {
    const bytes = commands.reduce((sum, { data }) => sum + data.length, 0);
    this.#pendingBytes += bytes;
    this.#bytesSinceSnapshot += bytes;
  }

  /** Call when the state matches the entry at `index`. */
  afterApply(index: Index, term: Term): void {
    this.#index = index;
    this.#term = term;
    this.#isApplying = false;
    if (this.#pendingBytes >= batchBytes) this.#isDue = true;
    if (this.#isDue) this.#persistIfIdle();
    else if (!this.#isClosed)
      this.#timer ??= this.#deps.scheduler.setTimer(delayMs, () => {
        this.#timer = null;
        this.#isDue = true;
        this.#persistIfIdle();
      });
  }

  /**
   * Persists the buffered writes with an empty checkpoint. Call it before the state is replaced: a
   * node that crashes before the next checkpoint then rebuilds the state instead of trusting it.
   */
  async invalidate(): Promise<void> {
    // Block checkpoints until Raft's next `afterApply`. A repair runs outside Raft, so no such call
    // ends it, and the flag would stay set. `#isSuspended` blocks checkpoints in that case.
    if (!this.#isSuspended) this.#isApplying = true;
    await this.#persisting;
    await this.#persist(new Uint8Array(0));
    this.#submittedIndex = this.#snapshotIndex = this.#bytesSinceSnapshot = 0;
    this.#isDue = true;
  }

  /** Like {@link invalidate}, at startup, when there may be nothing to invalidate. */
  async discardStored(): Promise<void> {
    if (this.#hasCheckpoint) await this.invalidate();
    this.#isApplying = false;
  }

  /** Resolves when everything applied so far is durable. */
  flush(): Promise<void> {
    return new Promise((resolve) => {
      this.#waiters.push(resolve);
      this.#isDue = true;
      this.#persistIfIdle();
    });
  }

  /**
   * Closes the state machine's storage. Raft must have stopped.
   * @param isHealthy - Persist the remaining writes first.
   */
  async close(isHealthy: boolean): Promise<void> {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#timer?.cancel();
    try {
      // A failure has already stopped the node.
      await this.#persisting?.catch(() => undefined);
      const state = isHealthy && !this.#isApplying ? this.#deps.encodeState() : null;
      if (this.#persisting !== null) return;
      if (this.#isLogCorrupt || this.#isSuspended) await this.#persist(new Uint8Array(0));
      else if (state !== null) await this.#submit(state);
    } finally {
      await this.#persistence.close();
    }
  }

  #persistIfIdle(): void {
    if (this.#isApplying || this.#isSuspended || this.#persisting !== null || this.#isClosed)
      return;
    this.#isDue = false;
    const state = this.#deps.encodeState();
    const persisting =
      state === null
        ? Promise.reject(new Error("The state machine halted before its state was persisted."))
        : this.#submit(state);
    // The waiters receive the error, and there may be none.
    persisting.catch(() => undefined);
    for (const resolve of this.#waiters.splice(0)) resolve(persisting);
  }

  #submit(state: readonly Uint8Array[]): Promise<void> {
    if (this.#index === this.#submittedIndex) return Promise.resolve();
    const compactedIndex = this.#deps.getCompactedIndex();
    for (const index of this.#controlIndexes)
      if (index <= compactedIndex) this.#controlIndexes.delete(index);
    const indexes = [...this.#controlIndexes].sort((a, b) => a - b);
    const bytes = concatBytes([new Uint8Array(headerBytes + 8 * indexes.length), ...state]);
    writeU32(bytes, 20, indexes.length);
    for (const [i, index] of indexes.entries()) writeU64(bytes, headerBytes + 8 * i, index);
    writeU64(bytes, 4, this.#index);
    writeU64(bytes, 12, this.#term);
    writeU64(bytes, 24, this.#snapshotIndex);
    writeU64(bytes, 32, this.#bytesSinceSnapshot);
    writeU32(bytes, 0, this.#computeChecksum(bytes));
    this.#submittedIndex = this.#index;
    return this.#persist(bytes);
  }

  #persist(checkpoint: Uint8Array): Promise<void> {
    this.#pendingBytes = 0;
    const call = async (): Promise<void> => this.#persistence.persist(checkpoint);
    this.#persisting = trackFileOperation(call).then(
      () => {
        this.#persisting = null;
        if (this.#isDue) this.#persistIfIdle();
      },
      (error: unknown) => {
        this.#deps.fail(error);
        for (const resolve of this.#waiters.splice(0)) resolve(Promise.reject(error));
        throw error;
      },
    );
    return this.#persisting;
  }

  #computeChecksum(bytes: Uint8Array): number {
    return hashBytes(hashText(formatVersion, this.#deps.getScope()), bytes.subarray(4)) >>> 0;
  }
}
