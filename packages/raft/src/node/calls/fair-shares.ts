import type { NodeId } from "@octopii/interfaces";
import { entryMemoryBytes, type Index } from "../../types.js";

/** The fraction of the capacity that is divided. The rest is reserved for new proposers. */
const sharedFraction = 0.9;
/** Ticks for which a member counts as backlogged after a rejection. Two guarantee one full tick. */
const backlogTicks = 2;

/** One member's use of the leader's capacity. */
interface Share {
  /** Its appended but unapplied batches, oldest first. */
  readonly batches: { readonly lastIndex: Index; readonly bytes: number }[];
  /** The size of those batches plus admitted commands that await the core's result. */
  bytes: number;
  /** The tick at which it stops counting as backlogged. */
  backloggedUntil: number;
}

/**
 * Divides `maxUncommittedBytes` among proposing members under overload. Otherwise the leader's own
 * callers would take all of it, because they are the first to see free capacity. Nothing is tracked
 * until a proposal is rejected.
 *
 * Backlogged members get equal parts of what the others leave (max-min fairness).
 */
export class FairShares {
  readonly #maxBytes: number;
  readonly #memoryTicks: number;
  readonly #shares = new Map<NodeId, Share>();
  /** Remaining ticks of overload mode. */
  #overloadTicks = 0;
  #ticks = 0;

  /** @param memoryTicks - how long a rejection keeps overload mode on. */
  constructor(maxBytes: number, memoryTicks: number) {
    this.#maxBytes = maxBytes;
    this.#memoryTicks = memoryTicks;
  }

  /**
   * Returns the leading commands that fit in the member's share, and at least one if it is unused.
   * {@link handleResult} must follow.
   */
  admit(member: NodeId, commands: readonly Uint8Array[]): readonly Uint8Array[] {
    if (this.#overloadTicks === 0 || commands.length === 0) return commands;
    const share = this.#shares.get(member) ?? { batches: [], bytes: 0, backloggedUntil: 0 };
    this.#shares.set(member, share);
    const maxBytes = this.#getLimit(share);
    let count = 0;
    for (const { length } of commands) {
      if (share.bytes > 0 && share.bytes + length + entryMemoryBytes > maxBytes)
        return commands.slice(0, count);
      share.bytes += length + entryMemoryBytes;
      count++;
    }
    return commands;
  }

  #getLimit(share: Share): number {
    let room = this.#maxBytes * sharedFraction;
    let parts = 1;
    for (const other of this.#shares.values()) {
      if (other === share) continue;
      if (other.backloggedUntil > this.#ticks) parts++;
      else room -= other.bytes;
    }
    return room / parts;
  }

  /** The first `count` of the `admitted` commands were appended from `firstIndex` on. */
  handleResult(
    member: NodeId,
    admitted: readonly Uint8Array[],
    count: number,
    firstIndex: Index,
  ): void {
    const share = this.#overloadTicks === 0 ? undefined : this.#shares.get(member);
    if (share === undefined) return;
    share.bytes -= sumBytes(admitted, count, admitted.length);
    if (count > 0)
      share.batches.push({
        lastIndex: firstIndex + count - 1,
        bytes: sumBytes(admitted, 0, count),
      });
  }

  /** Records that a member's proposal was rejected for lack of capacity. */
  recordRejection(member: NodeId): void {
    const share = this.#shares.get(member);
    // A member with nothing admitted has a command larger than the free capacity. Reserve its share
    // until it retries.
    if (share !== undefined)
      share.backloggedUntil = this.#ticks + (share.bytes === 0 ? this.#memoryTicks : backlogTicks);
    this.#overloadTicks = this.#memoryTicks;
  }

  appliedTo(index: Index): void {
    if (this.#overloadTicks === 0) return;
    for (const share of this.#shares.values()) {
      while (share.batches[0] !== undefined && share.batches[0].lastIndex <= index)
        share.bytes -= share.batches.shift()?.bytes ?? 0;
    }
  }

  tick(): void {
    this.#ticks++;
    if (this.#overloadTicks > 0 && --this.#overloadTicks === 0) this.clear();
  }

  /** Resets the shares when the overload ends or the leader changes. */
  clear(): void {
    this.#overloadTicks = 0;
    this.#shares.clear();
  }
}

function sumBytes(commands: readonly Uint8Array[], from: number, to: number): number {
  let bytes = 0;
  for (let at = from; at < to; at++)
    bytes += (commands[at] as Uint8Array).length + entryMemoryBytes;
  return bytes;
}
