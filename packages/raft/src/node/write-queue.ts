import type { LogWrite } from "../core/input-output.js";
import type { LogStorage } from "../ports.js";
import type { GroupId, HardState, SnapshotMetadata } from "../types.js";
import { MergedAppends } from "./merged-appends.js";

/** What became of writes. */
export interface WriteEvents {
  /** Everything up to this sequence is on stable storage. */
  durable(sequence: number): void;
  /** This snapshot has taken the place of the log on stable storage. */
  installed(snapshot: SnapshotMetadata): void;
  failed(error: unknown): void;
}

/** Something that storage is working on. */
interface PendingWrite {
  /** Everything up to here is durable once this is the first that is not. */
  readonly before: number;
  readonly snapshot: SnapshotMetadata | null;
  stored: Promise<void> | undefined;
  isDone: boolean;
}

/**
 * Hands the core's writes to storage, several at a time, and reports how far they are durable. Writes that need no flush of their
 * own (a moved commit index, a promise about what is durable already) ride along with the next one that does.
 */
export class WriteQueue {
  readonly #storage: LogStorage;
  readonly #appends: MergedAppends;
  readonly #group: GroupId;
  readonly #events: WriteEvents;
  /** Oldest first, from {@link #first} on: after a hang there may be a hundred thousand, and taking each off the front would move all others. */
  readonly #inFlight: PendingWrite[] = [];
  #first = 0;
  #lastSequence = 0;
  #carried: HardState | null = null;
  #failed = false;

  constructor(storage: LogStorage, group: GroupId, events: WriteEvents) {
    this.#storage = storage;
    this.#appends = new MergedAppends(storage, group);
    this.#group = group;
    this.#events = events;
  }

  get #oldest(): PendingWrite | undefined {
    return this.#inFlight[this.#first];
  }

  push(write: LogWrite): void {
    this.#lastSequence = write.sequence;
    if (write.lazy) {
      if (write.hardState !== null) this.#carried = write.hardState;
      if (this.#oldest === undefined) this.#events.durable(write.sequence);
      return;
    }
    const hardState = write.hardState ?? this.#carried;
    this.#carried = null;
    this.#await(write.sequence - 1, write.snapshot, this.#store(write, hardState));
  }

  /** Stores the carried commit index, so that a restart after a clean close need not wait for the leader to learn it, and all before it. */
  async settle(): Promise<void> {
    await this.flush();
  }

  /** Resolves when nothing is on its way any more, whatever came of it. */
  async atRest(): Promise<void> {
    this.#appends.abandon(new Error("The node has stopped."));
    await Promise.allSettled(this.#inFlight.map(({ stored }) => stored ?? Promise.resolve()));
  }

  /** Resolves when all so far, the carried commit index included, is on stable storage. @returns nothing if it is already. */
  flush(): Promise<void> | undefined {
    const carried = this.#carried;
    this.#carried = null;
    if (carried !== null) this.#await(this.#lastSequence, null, this.#appends.append(carried, []));
    this.#appends.release();
    if (this.#oldest === undefined) return undefined;
    return this.#allStored();
  }

  async #allStored(): Promise<void> {
    for (const { stored } of [...this.#inFlight]) await stored;
  }

  #store({ snapshot, entries }: LogWrite, hardState: HardState | null): Promise<void> | undefined {
    if (snapshot === null) return this.#appends.append(hardState, entries);
    this.#appends.release();
    if (this.#appends.failed !== null) return this.#appends.failed;
    if (entries.length === 0) return this.#storage.install(this.#group, hardState, snapshot);
    // A crash may come between the two: until the entries are there, nothing is committed beyond the snapshot.
    const ofSnapshot =
      hardState === null
        ? null
        : { ...hardState, commitIndex: Math.min(hardState.commitIndex, snapshot.index) };
    const installed = this.#storage.install(this.#group, ofSnapshot, snapshot);
    const appended = this.#appends.append(hardState, entries);
    return appended === undefined
      ? installed
      : Promise.all([installed, appended]).then(() => undefined);
  }

  /** What was done at once, or out of turn, still comes after what is on its way. */
  #await(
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
        this.#appends.abandon(error);
        this.#events.failed(error);
      },
    );
  }

  #report(): void {
    if (this.#failed || this.#oldest?.isDone !== true) return;
    for (let done = this.#oldest; done?.isDone === true; done = this.#oldest) {
      this.#first++;
      if (done.snapshot !== null) this.#events.installed(done.snapshot);
    }
    this.#forgetDone();
    // Lazy writes behind these are as good as done: nothing of theirs has to reach the disk.
    this.#events.durable(this.#oldest?.before ?? this.#lastSequence);
  }

  /** Those that are left are moved only when as many are done, and so once or so each. */
  #forgetDone(): void {
    if (this.#first * 2 < this.#inFlight.length) return;
    // Mostly there was one, and its place serves the next.
    if (this.#inFlight.length === 1) this.#inFlight.pop();
    else this.#inFlight.splice(0, this.#first);
    this.#first = 0;
  }
}
