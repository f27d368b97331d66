import type { ApplyRange } from "../../src/core/input-output.ts";
import type { SnapshotMetadata } from "../../src/index.ts";
import type { Inbox } from "../../src/node/inbox.ts";
import type { Disk, StoredSnapshot } from "./disk.ts";
import { chain, hashEntry, type OracleLike } from "./oracle.ts";
import { checkInvariant } from "./violation.ts";

type Task =
  | { readonly kind: "apply"; readonly range: ApplyRange }
  | { readonly kind: "restore"; readonly snapshot: SnapshotMetadata };

/**
 * A state machine whose state is a hash of its history. It runs one queued task per call of
 * `work()`.
 */
export class SimulatedMachine {
  readonly #id: number;
  readonly #disk: Disk;
  readonly #oracle: OracleLike;
  #index: number;
  #chained: number;
  #tasks: Task[] = [];
  /** The snapshot being written. */
  #taking: { readonly stored: StoredSnapshot; readonly tail: number } | null = null;
  #lastSnapshotIndex: number;

  /** @param stored - The snapshot to start from. */
  constructor(id: number, disk: Disk, oracle: OracleLike, stored: StoredSnapshot | null) {
    this.#id = id;
    this.#disk = disk;
    this.#oracle = oracle;
    this.#index = stored?.metadata.index ?? 0;
    this.#chained = stored?.hash ?? 0;
    this.#lastSnapshotIndex = this.#index;
  }

  get isBusy(): boolean {
    return this.#tasks.length > 0 || this.#taking !== null;
  }

  /** Queues a range to apply, and checks that it is durable and not covered by a snapshot. */
  enqueue(range: ApplyRange): void {
    const { durable, view } = this.#disk;
    const isAvailable =
      range.from > view.compactedIndex && durable.termAt(range.to) === view.termAt(range.to);
    checkInvariant(isAvailable, () => {
      return `node ${this.#id} was given [${range.from}, ${range.to}] to apply, but its disk has (${durable.compactedIndex}, ${durable.lastIndex}]`;
    });
    this.#tasks.push({ kind: "apply", range });
  }

  /** Queues the restore of a snapshot from the leader that has been installed. */
  installed(snapshot: SnapshotMetadata): void {
    this.#tasks.push({ kind: "restore", snapshot });
    this.#lastSnapshotIndex = Math.max(this.#lastSnapshotIndex, snapshot.index);
  }

  /** Runs the oldest queued task. */
  work(inbox: Inbox): void {
    const task = this.#tasks.shift();
    if (task === undefined) return;
    if (task.kind === "restore") this.#restore(task.snapshot, inbox);
    else this.#apply(task.range, inbox);
  }

  #apply(range: ApplyRange, inbox: Inbox): void {
    const { from, to } = range;
    const entries = range.entries ?? this.#disk.view.slice(from, to);
    // A snapshot has replaced the entries that were to be read from the disk.
    if (entries.length === 0) return;
    checkInvariant(this.#index === from - 1 && entries.length === to - from + 1, () => {
      return `node ${this.#id} was given [${from}, ${to}] to apply after index ${this.#index}`;
    });
    for (const entry of entries) this.#chained = chain(this.#chained, hashEntry(entry));
    this.#index = to;
    this.#oracle.applied(this.#id, to, this.#chained);
    inbox.applied(
      to,
      entries.filter(({ kind }) => kind === "configuration" || kind === "bootstrap"),
    );
  }

  #restore({ index }: SnapshotMetadata, inbox: Inbox): void {
    const stored = this.#disk.snapshots.get(index);
    checkInvariant(
      stored !== undefined,
      () => `node ${this.#id} must restore snapshot ${index} but does not have it`,
    );
    this.#index = index;
    this.#chained = stored?.hash ?? 0;
    inbox.restoredIndex = index;
  }

  /**
   * Starts a snapshot of the applied state.
   * @param tail - The number of trailing entries to keep in the log.
   */
  take(metadata: SnapshotMetadata | null, tail: number): void {
    // The core may not know of the last apply yet.
    if (
      this.isBusy ||
      metadata?.index !== this.#index ||
      metadata.index === this.#lastSnapshotIndex
    )
      return;
    this.#oracle.snapshotted(this.#id, metadata, this.#chained);
    this.#taking = { stored: { metadata, hash: this.#chained }, tail };
  }

  /** Stores the snapshot in progress, once the log is durable up to its index. */
  finishSnapshot(inbox: Inbox, durableIndex: number): void {
    if (this.#taking === null || this.#taking.stored.metadata.index > durableIndex) return;
    const { stored, tail } = this.#taking;
    const { index } = stored.metadata;
    this.#taking = null;
    this.#disk.snapshots.set(index, stored);
    if (index <= this.#lastSnapshotIndex) return;
    this.#lastSnapshotIndex = index;
    inbox.snapshot = stored.metadata;
    if (index > tail) inbox.compactTo = index - tail;
  }
}
