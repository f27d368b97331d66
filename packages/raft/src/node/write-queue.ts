import type { LogWrite } from "../core/input-output.ts";
import type { LogStorage } from "../interfaces.ts";
import type { GroupId, HardState, SnapshotMetadata } from "../types.ts";

/** Callbacks of the {@link WriteQueue}. */
export interface WriteEvents {
  /** Everything up to this sequence is on stable storage. */
  durable(sequence: number): void;
  /** This snapshot has durably replaced the log. */
  installed(snapshot: SnapshotMetadata): void;
  failed(error: unknown): void;
}

/** A write in flight. */
interface PendingWrite {
  /** The sequence that is durable once this is the oldest pending write. */
  readonly before: number;
  readonly snapshot: SnapshotMetadata | null;
  stored: Promise<void> | undefined;
  isDone: boolean;
}

/**
 * Submits the core's writes to storage, several at a time, and reports how far they are durable.
 * Lazy writes, such as a new commit index, need no fsync and are merged into the next write that
 * does.
 */
export class WriteQueue {
  readonly #storage: LogStorage;
  readonly #group: GroupId;
  readonly #events: WriteEvents;
  /**
   * Oldest first, starting at {@link #first}. After a hang there may be 100,000, so `shift()` would
   * be too slow.
   */
  readonly #inFlight: PendingWrite[] = [];
  #first = 0;
  #lastSequence = 0;
  #deferredHardState: HardState | null = null;
  #failed = false;

  constructor(storage: LogStorage, group: GroupId, events: WriteEvents) {
    this.#storage = storage;
    this.#group = group;
    this.#events = events;
  }

  get #oldest(): PendingWrite | undefined {
    return this.#inFlight[this.#first];
  }

  push(write: LogWrite): void {
    this.#lastSequence = write.sequence;
    if (write.lazy) {
      if (write.hardState !== null) this.#deferredHardState = write.hardState;
      if (this.#oldest === undefined) this.#events.durable(write.sequence);
      return;
    }
    const hardState = write.hardState ?? this.#deferredHardState;
    this.#deferredHardState = null;
    this.#track(write.sequence - 1, write.snapshot, this.#store(write, hardState));
  }

  /** Waits for the writes in flight to settle. */
  async idle(): Promise<void> {
    await Promise.allSettled(this.#inFlight.map(({ stored }) => stored ?? Promise.resolve()));
  }

  /**
   * Resolves when all writes, including the deferred commit index, are on stable storage.
   * @returns `undefined` if they already are.
   */
  sync(): Promise<void> | undefined {
    const deferred = this.#deferredHardState;
    this.#deferredHardState = null;
    if (deferred !== null)
      this.#track(this.#lastSequence, null, this.#storage.append(this.#group, deferred, []));
    if (this.#oldest === undefined) return undefined;
    return this.#allStored();
  }

  async #allStored(): Promise<void> {
    for (const { stored } of [...this.#inFlight]) await stored;
  }

  #store({ snapshot, entries }: LogWrite, hardState: HardState | null): Promise<void> | undefined {
    if (snapshot === null) return this.#storage.append(this.#group, hardState, entries);
    if (entries.length === 0) return this.#storage.install(this.#group, hardState, snapshot);
    // The snapshot and the entries after it take two writes. After a crash between them, a commit
    // index that covers those entries would point beyond the log, and the node would refuse to
    // start. The first write therefore commits only up to the snapshot.
    const ofSnapshot =
      hardState === null
        ? null
        : { ...hardState, commitIndex: Math.min(hardState.commitIndex, snapshot.index) };
    const installed = this.#storage.install(this.#group, ofSnapshot, snapshot);
    const appended = this.#storage.append(this.#group, hardState, entries);
    return appended === undefined
      ? installed
      : Promise.all([installed, appended]).then(() => undefined);
  }

  /**
   * Tracks a write until it is durable. The core takes a reported sequence to cover all earlier
   * writes, and releases their votes and acknowledgements. A write that completes early or
   * synchronously is therefore reported only after those before it.
   */
  #track(
    before: number,
    snapshot: SnapshotMetadata | null,
    stored: Promise<void> | undefined,
  ): void {
    const pending: PendingWrite = { before, snapshot, stored, isDone: stored === undefined };
    this.#inFlight.push(pending);
    if (stored === undefined) return this.#report();
    stored.then(
      () => {
        pending.isDone = true;
        this.#report();
      },
      (error: unknown) => {
        this.#failed = true;
        this.#events.failed(error);
      },
    );
  }

  #report(): void {
    let done = this.#oldest;
    if (this.#failed || done?.isDone !== true) return;
    for (; done?.isDone === true; done = this.#oldest) {
      this.#first++;
      if (done.snapshot !== null) this.#events.installed(done.snapshot);
    }
    this.#forgetDone();
    // Lazy writes that follow the completed ones are complete too.
    this.#events.durable(this.#oldest?.before ?? this.#lastSequence);
  }

  /** Compacts the array only when half of it is done, which takes amortized constant time. */
  #forgetDone(): void {
    if (this.#first * 2 < this.#inFlight.length) return;
    // Usually there is one write, and pop() keeps its slot allocated.
    if (this.#inFlight.length === 1) this.#inFlight.pop();
    else this.#inFlight.splice(0, this.#first);
    this.#first = 0;
  }
}
