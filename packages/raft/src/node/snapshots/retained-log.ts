import type { Clock, Logger, NodeId } from "@octopii/interfaces";
import type { Index } from "../../types.ts";

/** The log position retained for one follower. */
interface Held {
  index: Index;
  /** The follower has the snapshot and is catching up from the log. */
  isDelivered: boolean;
  /** When it last made progress. */
  movedAt: number;
  /** The deadline for resuming an interrupted transfer. */
  resumableUntil?: number;
}

/**
 * Retains the entries after snapshots that are being sent. If they were compacted, the follower
 * would need another snapshot, and under load it would never catch up. Entries are retained until
 * the follower catches up or stalls, and only up to `maxBytes`, so that a dead or slow follower
 * cannot fill the disk.
 */
export class RetainedLog {
  readonly #clock: Clock;
  readonly #logger: Logger | undefined;
  readonly #maxBytes: number;
  readonly #stallMs: number;
  readonly #held = new Map<NodeId, Held>();
  /** Total bytes applied. */
  #bytes = 0;
  /** The total bytes applied at each snapshot, oldest first. */
  #marks: { readonly index: Index; readonly bytes: number }[];

  /** @param snapshotIndex - the index of the newest snapshot; 0 for none. */
  constructor(
    clock: Clock,
    logger: Logger | undefined,
    limits: { maxBytes: number; stallMs: number },
    snapshotIndex: Index,
  ) {
    this.#clock = clock;
    this.#logger = logger;
    this.#maxBytes = limits.maxBytes;
    this.#stallMs = limits.stallMs;
    this.#marks = [{ index: snapshotIndex, bytes: 0 }];
  }

  applied(bytes: number): void {
    this.#bytes += bytes;
  }

  /** Records a snapshot at `index`, which must be the current applied index. */
  snapshotAt(index: Index): void {
    if (index > (this.#marks.at(-1)?.index ?? -1)) this.#marks.push({ index, bytes: this.#bytes });
  }

  /** The newest snapshot since which `bytes` or more were applied; 0 for none. */
  snapshotBefore(bytes: number): Index {
    return this.#marks.findLast((mark) => this.#bytes - mark.bytes >= bytes)?.index ?? 0;
  }

  /** Retains the log after the snapshot at `index`, which is being sent to `peer`. */
  hold(peer: NodeId, index: Index): void {
    this.#held.set(peer, { index, isDelivered: false, movedAt: 0 });
  }

  /** Keeps an interrupted transfer's snapshot and the following entries for `keepMs`. */
  interrupted(peer: NodeId, keepMs: number): void {
    const held = this.#held.get(peer);
    if (held !== undefined) held.resumableUntil = this.#clock.now() + keepMs;
  }

  /** Whether the log after `index` is retained for `peer`. */
  holds(peer: NodeId, index: Index): boolean {
    return this.#held.get(peer)?.index === index;
  }

  /** The index of the oldest undelivered snapshot; infinite for none. */
  get oldestUndelivered(): Index {
    return Math.min(
      ...[...this.#held.values()]
        .filter(({ isDelivered }) => !isDelivered)
        .map(({ index }) => index),
    );
  }

  delivered(peer: NodeId): void {
    const held = this.#held.get(peer);
    if (held === undefined) return;
    held.isDelivered = true;
    held.movedAt = this.#clock.now();
  }

  release(peer: NodeId): void {
    this.#held.delete(peer);
  }

  releaseAll(): void {
    this.#held.clear();
  }

  /**
   * Returns the index up to which the log may be compacted after the snapshot at `snapshotIndex`.
   * @param wanted - the index that the compaction policy allows.
   * @param getMatchIndex - returns a follower's match index.
   */
  compactableTo(
    snapshotIndex: Index,
    wanted: Index,
    getMatchIndex: (peer: NodeId) => Index,
  ): Index {
    let compactTo = wanted;
    for (const [peer, held] of this.#held) {
      if (held.isDelivered) this.#follow(held, getMatchIndex(peer));
      if (this.#hasEnded(held, snapshotIndex) || this.#isTooMuch(peer, held, wanted))
        this.#held.delete(peer);
      else compactTo = Math.min(compactTo, held.index);
    }
    // Keep the newest mark at or below `compactTo`, to measure the entries after it.
    const first = this.#marks.findLastIndex(({ index }) => index <= compactTo);
    if (first > 0) this.#marks = this.#marks.slice(first);
    return compactTo;
  }

  #follow(held: Held, matchIndex: Index): void {
    if (matchIndex <= held.index) return;
    held.index = matchIndex;
    held.movedAt = this.#clock.now();
  }

  /** Whether the follower has caught up or stalled. */
  #hasEnded({ isDelivered, index, movedAt, resumableUntil }: Held, snapshotIndex: Index): boolean {
    if (resumableUntil !== undefined) return this.#clock.now() >= resumableUntil;
    return isDelivered && (index >= snapshotIndex || this.#clock.now() - movedAt >= this.#stallMs);
  }

  #isTooMuch(peer: NodeId, { index }: Held, wanted: Index): boolean {
    if (index >= wanted) return false;
    const bytes = this.#bytesAfter(index);
    if (bytes <= this.#maxBytes) return false;
    this.#logger?.warn(
      { peer, bytes, maxBytes: this.#maxBytes },
      "Stopped retaining the log for a slow follower; check its disk and network, or reduce the write rate",
    );
    return true;
  }

  /** Returns an upper bound of the bytes applied after `index`. */
  #bytesAfter(index: Index): number {
    const mark = this.#marks.findLast((one) => one.index <= index);
    return this.#bytes - (mark?.bytes ?? 0);
  }
}
