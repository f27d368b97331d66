import type { FileSystem } from "@octopii/interfaces";
import { minSegmentBytes, type WalrusConfig } from "../options.ts";
import type { LogState } from "../state/log-state.ts";

/** A measurement is one `statfs` call, which costs far less than writing this much. */
const measureEveryBytes = 1024 * 1024;

/**
 * The limits that currently apply to the size of the log and of its segments.
 *
 * They are the configured ones, except for a log with `retention: "consumed"` and no
 * `maxDiskBytes`. On a full volume, its consumers could not store their positions, so no entry
 * would ever be dropped. Its limits therefore follow the volume's free space.
 */
export class DiskLimits {
  /** Whether the limits follow the free space. */
  readonly isDerived: boolean;
  readonly #config: WalrusConfig;
  readonly #fileSystem: FileSystem;
  readonly #state: LogState;
  #maxBytes: number | null;
  #segmentBytes: number;
  /** The size at which the log would fill its volume. Infinite unless the limits are derived. */
  #capacityBytes = Number.POSITIVE_INFINITY;
  /** The size of the log when the last measurement started. */
  #measuredLogBytes = 0;

  constructor(config: WalrusConfig, fileSystem: FileSystem, state: LogState) {
    const isUnlimitedQueue = config.retention === "consumed" && config.maxDiskBytes === null;
    // With `evict`, another program that fills the volume would make the log drop unread entries.
    this.isDerived = isUnlimitedQueue && config.whenFull !== "evict";
    this.#config = config;
    this.#fileSystem = fileSystem;
    this.#state = state;
    this.#maxBytes = config.maxDiskBytes;
    this.#segmentBytes = config.segmentBytes;
  }

  /** The disk space that the segments may use, or null if there is no limit. */
  get maxBytes(): number | null {
    return this.#maxBytes;
  }

  /** The size at which a segment is sealed. */
  get segmentBytes(): number {
    return this.#segmentBytes;
  }

  /** Whether the log's size has changed enough to measure the free space again. */
  get isStale(): boolean {
    if (!this.isDerived) return false;
    const changedBytes = Math.abs(this.#state.segments.bytes - this.#measuredLogBytes);
    return changedBytes >= Math.min(measureEveryBytes, this.#segmentBytes / 2);
  }

  /**
   * Whether the volume has room for a copy of the oldest segment's live entries. That segment may
   * date from a time with more free space. A copy that filled the volume would keep the consumers
   * from storing their positions, so it may take half of the free space.
   */
  get hasRoomForRewrite(): boolean {
    const { segments } = this.#state;
    const liveBytes = segments.get(segments.first)?.liveBytes ?? 0;
    const freeBytes = Math.max(0, this.#capacityBytes - segments.bytes);
    return liveBytes <= freeBytes / 2;
  }

  /** Updates derived limits. They stay as they are if the file system reports no free space. */
  async measure(): Promise<void> {
    if (!this.isDerived) return;
    const { segments } = this.#state;
    this.#measuredLogBytes = segments.bytes;
    const freeBytes = await this.#readFreeBytes();
    if (freeBytes === null) return;
    // Bytes that were written or removed during the call may also be counted as free. The smaller
    // of the log's two sizes leaves them out.
    const capacity = freeBytes + Math.min(this.#measuredLogBytes, segments.bytes);
    const sixteenth = Math.max(minSegmentBytes, Math.floor(capacity / 16));
    // The log frees only whole segments, so a small volume needs small ones.
    const segmentBytes = Math.min(this.#config.segmentBytes, sixteenth);
    const preallocatedBytes = Math.min(this.#config.preallocateBytes, segmentBytes);
    // The most that a log can exceed its limit by; see `WalrusOptions.maxDiskBytes`.
    const marginBytes = sixteenth + 3 * segmentBytes + preallocatedBytes;
    this.#capacityBytes = capacity;
    this.#segmentBytes = segmentBytes;
    this.#maxBytes = Math.max(0, capacity - marginBytes);
  }

  async #readFreeBytes(): Promise<number | null> {
    try {
      const space = await this.#fileSystem.getSpace?.(this.#config.directory);
      // A FUSE file system that does not implement `statfs` reports a size of 0.
      return space !== undefined && space.totalBytes > 0 ? space.freeBytes : null;
    } catch {
      return null;
    }
  }
}
