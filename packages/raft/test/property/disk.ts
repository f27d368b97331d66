import type { LogWrite } from "../../src/core/index.ts";
import type { HardState, SnapshotMetadata } from "../../src/index.ts";
import { LogImage } from "./log-image.ts";

/** A snapshot whose data is the hash of the state machine's history. */
export interface StoredSnapshot {
  readonly metadata: SnapshotMetadata;
  readonly hash: number;
}

/**
 * Simulated stable storage. Writes complete in order, one per call of `complete()`. A write whose
 * completion has not been reported may or may not survive a crash.
 */
export class Disk {
  hardState: HardState = { currentTerm: 0, votedFor: 0, commitIndex: 0 };
  /** The log on stable storage. */
  durable: LogImage = new LogImage();
  /** The log as it will be once all writes complete. */
  view: LogImage = new LogImage();
  readonly snapshots = new Map<number, StoredSnapshot>();
  #queue: { readonly write: LogWrite; readonly hardState: HardState | null }[] = [];
  #lastSequence = 0;
  #deferredHardState: HardState | null = null;

  readonly #isHonest: boolean;
  /** The state that a dishonest disk reverts to in a crash. */
  #earlier: { hardState: HardState; log: LogImage } | null = null;

  constructor(isHonest = true) {
    this.#isHonest = isHonest;
  }

  get pending(): number {
    return this.#queue.length;
  }

  /**
   * Queues a write. As in the driver, a lazy write is deferred until the next one.
   * @returns The sequence that is durable immediately, or null.
   */
  push(write: LogWrite): number | null {
    this.#lastSequence = write.sequence;
    if (write.lazy) {
      if (write.hardState !== null) this.#deferredHardState = write.hardState;
      return this.#queue.length === 0 ? write.sequence : null;
    }
    if (write.snapshot !== null) this.view.install(write.snapshot);
    this.view.write(write.entries);
    this.#queue.push({ write, hardState: write.hardState ?? this.#deferredHardState });
    this.#deferredHardState = null;
    return null;
  }

  /**
   * Completes the oldest write.
   * @returns The durable sequence and the installed snapshot, or null if no write is pending.
   */
  complete(): { sequence: number; installed: SnapshotMetadata | null } | null {
    const snapshot = this.#storeFirst();
    if (snapshot === undefined) return null;
    const next = this.#queue[0];
    return {
      sequence: next === undefined ? this.#lastSequence : next.write.sequence - 1,
      installed: snapshot,
    };
  }

  #storeFirst(): SnapshotMetadata | null | undefined {
    const first = this.#queue.shift();
    if (first === undefined) return undefined;
    if (!this.#isHonest) this.#earlier = { hardState: this.hardState, log: this.durable.clone() };
    if (first.hardState !== null) this.hardState = first.hardState;
    if (first.write.snapshot !== null) this.durable.install(first.write.snapshot);
    this.durable.write(first.write.entries);
    return first.write.snapshot;
  }

  /** Simulates a crash. The oldest `survivors` pending writes reach the disk unreported. */
  crash(survivors: number): void {
    for (let stored = 0; stored < survivors; stored++) this.#storeFirst();
    if (this.#earlier !== null) {
      this.hardState = this.#earlier.hardState;
      this.durable = this.#earlier.log;
      this.#earlier = null;
    }
    this.#queue = [];
    this.#deferredHardState = null;
    this.#lastSequence = 0;
    this.view = this.durable.clone();
  }

  /** @param isDurable - Whether the compaction survives a crash. */
  compact(index: number, isDurable: boolean): void {
    this.view.compact(index);
    if (isDurable && index <= this.durable.lastIndex) this.durable.compact(index);
  }

  /** Returns the newest snapshot that matches the durable log. */
  usableSnapshot(): StoredSnapshot | null {
    let newest: StoredSnapshot | null = null;
    const { compactedIndex, lastIndex } = this.durable;
    for (const stored of this.snapshots.values()) {
      const { index, term } = stored.metadata;
      const isUsable =
        index >= compactedIndex && index <= lastIndex && this.durable.termAt(index) === term;
      if (isUsable && index > (newest?.metadata.index ?? 0)) newest = stored;
    }
    return newest;
  }

  /** Removes the snapshots before `belowIndex`. */
  removeSnapshotsBelow(belowIndex: number): void {
    for (const index of this.snapshots.keys()) if (index < belowIndex) this.snapshots.delete(index);
  }
}
