import type { Scheduler } from "@octopii/interfaces";
import type { LogStorage, StoredLog } from "../../interfaces.ts";
import type { Entry, GroupId, HardState, Index, SnapshotMetadata } from "../../types.ts";
import { LogImage } from "./log-image.ts";

/** Options of {@link createMemoryLogStorage}. */
export interface MemoryLogStorageOptions {
  /**
   * If set, a write takes {@link writeMs}, and those that wait for it then run together. Otherwise
   * writes are durable immediately.
   */
  readonly scheduler?: Scheduler;
  /** How long a write takes. Default 1 ms. */
  readonly writeMs?: number;
}

/** An in-memory {@link LogStorage} that can simulate power loss, write failures and corruption. */
export interface MemoryLogStorage extends LogStorage {
  /**
   * Simulates a power failure. Writes in flight are lost and never settle, and recent compactions
   * are undone.
   * @returns the reopened storage. This one must not be used again.
   */
  crash(): MemoryLogStorage;
  /** Rejects all pending and future writes with `error`, storing none of them. */
  fail(error: unknown): void;
  /**
   * Corrupts acknowledged data, so that {@link LogStorage.load} rejects for the group, also after a
   * crash.
   */
  corrupt(group: GroupId): void;
}

/** The state that survives a crash. */
interface Disk {
  readonly images: Map<GroupId, LogImage>;
  readonly corrupted: Set<GroupId>;
}

interface PendingWrite {
  readonly perform: () => void;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

class MemoryLog implements MemoryLogStorage {
  readonly #disk: Disk;
  readonly #options: MemoryLogStorageOptions;
  /** Compactions that a crash undoes. */
  readonly #compacted = new Map<GroupId, Index>();
  #pending: PendingWrite[] = [];
  #crashed = false;
  #failed = false;
  #failure: unknown;

  constructor(disk: Disk, options: MemoryLogStorageOptions) {
    this.#disk = disk;
    this.#options = options;
  }

  async load(group: GroupId): Promise<StoredLog> {
    if (this.#disk.corrupted.has(group))
      throw new Error(
        `An entry of group ${group} is corrupt; restore the log, or replace the node.`,
      );
    this.#persistCompaction(group);
    const { hardState, compactedIndex, lastIndex, terms } = this.#image(group);
    return { hardState, compactedIndex, lastIndex, terms };
  }

  append(
    group: GroupId,
    hardState: HardState | null,
    entries: readonly Entry[],
  ): Promise<void> | undefined {
    return this.#write(group, () => this.#image(group).append(hardState, entries));
  }

  install(group: GroupId, hardState: HardState | null, snapshot: SnapshotMetadata): Promise<void> {
    return (
      this.#write(group, () => this.#image(group).install(hardState, snapshot)) ?? Promise.resolve()
    );
  }

  async compact(group: GroupId, index: Index): Promise<void> {
    this.#compacted.set(group, Math.max(index, this.#compacted.get(group) ?? 0));
  }

  async read(group: GroupId, from: Index, to: Index, maxBytes: number): Promise<readonly Entry[]> {
    if (from <= (this.#compacted.get(group) ?? 0)) return [];
    return this.#image(group).read(from, to, maxBytes);
  }

  crash(): MemoryLogStorage {
    this.#crashed = true;
    return new MemoryLog(this.#disk, this.#options);
  }

  fail(error: unknown): void {
    this.#failed = true;
    this.#failure = error;
    for (const { reject } of this.#pending.splice(0)) reject(error);
  }

  corrupt(group: GroupId): void {
    this.#disk.corrupted.add(group);
  }

  /** Applies writes atomically and in call order. */
  #write(group: GroupId, change: () => void): Promise<void> | undefined {
    if (this.#failed) return Promise.reject(this.#failure);
    if (this.#crashed) return new Promise(() => undefined);
    const perform = (): void => {
      this.#persistCompaction(group);
      change();
    };
    const { scheduler } = this.#options;
    if (scheduler === undefined) {
      perform();
      return undefined;
    }
    return new Promise((resolve, reject) => {
      this.#pending.push({ perform, resolve, reject });
      if (this.#pending.length === 1) this.#begin(scheduler);
    });
  }

  #begin(scheduler: Scheduler): void {
    const count = this.#pending.length;
    scheduler.setTimer(this.#options.writeMs ?? 1, () => {
      if (this.#crashed) return;
      try {
        for (let left = count; left > 0; left--) {
          this.#pending[0]?.perform();
          this.#pending.shift()?.resolve();
        }
      } catch (error) {
        this.fail(error);
      }
      if (this.#pending.length > 0) this.#begin(scheduler);
    });
  }

  /** A compaction becomes durable with the next write. */
  #persistCompaction(group: GroupId): void {
    const index = this.#compacted.get(group);
    if (index === undefined) return;
    this.#image(group).compact(index);
    this.#compacted.delete(group);
  }

  #image(group: GroupId): LogImage {
    return this.#disk.images.getOrInsertComputed(group, () => new LogImage());
  }
}

/** Creates an empty in-memory log, for tests and for groups that need not survive a restart. */
export function createMemoryLogStorage(options: MemoryLogStorageOptions = {}): MemoryLogStorage {
  return new MemoryLog({ images: new Map(), corrupted: new Set() }, options);
}
