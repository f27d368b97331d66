import type { Clock, Logger, NodeId } from "@octopii/interfaces";
import type { Index } from "../../types.js";

/** What a follower goes on from. */
interface Held {
  index: Index;
  /** It has the snapshot, and catches up from the log now. */
  isDelivered: boolean;
  /** When it was last seen to have come further. */
  movedAt: number;
  /** Its snapshot broke off, and may go on until then. */
  resumableUntil?: number;
}

/**
 * The log behind the snapshots that are being sent: a follower that has received one goes on from there. Compacted meanwhile, the log would
 * have it need the next snapshot, and so on for as long as there is load. Kept until the follower has caught up or stands still, and no more
 * than `maxBytes` of it, so that nobody who is dead or too slow can fill the disk.
 */
export class RetainedLog {
  readonly #clock: Clock;
  readonly #logger: Logger | undefined;
  readonly #maxBytes: number;
  readonly #stallMs: number;
  readonly #held = new Map<NodeId, Held>();
  /** Of all that was applied here. */
  #bytes = 0;
  /** How many bytes were applied at which snapshots, oldest first. */
  #marks: { readonly index: Index; readonly bytes: number }[];

  /** @param snapshotIndex - of the newest snapshot; 0 for none. */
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

  /** Everything up to `index`, and no more, is applied and about to be in a snapshot. */
  snapshotAt(index: Index): void {
    if (index > (this.#marks.at(-1)?.index ?? -1)) this.#marks.push({ index, bytes: this.#bytes });
  }

  /** The newest snapshot since which `bytes` or more were applied; 0 for none. */
  snapshotBefore(bytes: number): Index {
    return this.#marks.findLast((mark) => this.#bytes - mark.bytes >= bytes)?.index ?? 0;
  }

  /** `peer` is being sent the snapshot of `index`. */
  hold(peer: NodeId, index: Index): void {
    this.#held.set(peer, { index, isDelivered: false, movedAt: 0 });
  }

  /** Its snapshot broke off. For so long that one is kept for it, and the log behind. */
  interrupted(peer: NodeId, keepMs: number): void {
    const held = this.#held.get(peer);
    if (held !== undefined) held.resumableUntil = this.#clock.now() + keepMs;
  }

  /** Whether `peer` could go on from the snapshot of `index`. */
  holds(peer: NodeId, index: Index): boolean {
    return this.#held.get(peer)?.index === index;
  }

  /** The oldest snapshot that has yet to reach somebody; infinite for none. */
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
   * How far the log may be compacted behind the newest snapshot, of `snapshotIndex`.
   * @param wanted - what the policy says.
   * @param matchIndexOf - what a follower is known to hold.
   */
  compactableTo(snapshotIndex: Index, wanted: Index, matchIndexOf: (peer: NodeId) => Index): Index {
    let compactTo = wanted;
    for (const [peer, held] of this.#held) {
      if (held.isDelivered) this.#follow(held, matchIndexOf(peer));
      if (this.#hasEnded(held, snapshotIndex) || this.#isTooMuch(peer, held, wanted))
        this.#held.delete(peer);
      else compactTo = Math.min(compactTo, held.index);
    }
    // The newest mark at or below it tells what lies behind it.
    const first = this.#marks.findLastIndex(({ index }) => index <= compactTo);
    if (first > 0) this.#marks = this.#marks.slice(first);
    return compactTo;
  }

  #follow(held: Held, matchIndex: Index): void {
    if (matchIndex <= held.index) return;
    held.index = matchIndex;
    held.movedAt = this.#clock.now();
  }

  /** It has caught up, or stands still. */
  #hasEnded({ isDelivered, index, movedAt, resumableUntil }: Held, snapshotIndex: Index): boolean {
    if (resumableUntil !== undefined) return this.#clock.now() >= resumableUntil;
    return isDelivered && (index >= snapshotIndex || this.#clock.now() - movedAt >= this.#stallMs);
  }

  #isTooMuch(peer: NodeId, { index }: Held, wanted: Index): boolean {
    if (index >= wanted) return false;
    const bytes = this.#bytesBehind(index);
    if (bytes <= this.#maxBytes) return false;
    this.#logger?.warn(
      { peer, bytes, maxCatchUpBytes: this.#maxBytes },
      "The log is no longer kept for a follower that is too slow; raise maxCatchUpBytes, or see to its disk and network.",
    );
    return true;
  }

  /** Rather too many than too few. */
  #bytesBehind(index: Index): number {
    const mark = this.#marks.findLast((one) => one.index <= index);
    return this.#bytes - (mark?.bytes ?? 0);
  }
}
