import { failInvariant } from "../assert.ts";
import type { Message } from "../messages.ts";
import type { Index } from "../types.ts";

interface PendingWrite {
  readonly sequence: number;
  /** The write makes entries up to here durable. Lowered when later writes replace them. */
  lastIndex: Index;
  readonly messages: readonly Message[];
  /** The write needs no fsync. */
  readonly lazy: boolean;
}

/**
 * Beyond this many pending writes, a lazy write reuses the previous sequence number and its
 * messages are dropped, as a network might. Every heartbeat can add a write, and a disk may hang
 * for a day.
 */
const maxPendingWrites = 1_000;

/**
 * Writes not yet reported durable, oldest first, with the messages waiting for each. Peers rely on
 * a vote or an acknowledgement as soon as they receive it, so a crash must not undo it. Such a
 * message is held here until the driver reports its write and all earlier ones as durable
 * (invariant: persist before acknowledging).
 */
export class PendingWrites {
  #writes: PendingWrite[] = [];
  #lastSequence = 0;

  get size(): number {
    return this.#writes.length;
  }

  /** The sequence number of the current step's write. */
  get nextSequence(): number {
    return this.#lastSequence + 1;
  }

  /** Whether the write with this sequence number is complete. True for 0. */
  isDurable(sequence: number): boolean {
    return sequence < (this.#writes[0]?.sequence ?? this.nextSequence);
  }

  /** @returns the new write's sequence number. */
  add(lastIndex: Index, messages: readonly Message[], lazy: boolean): number {
    if (lazy && this.#writes.length >= maxPendingWrites) return this.#lastSequence;
    this.#writes.push({ sequence: ++this.#lastSequence, lastIndex, messages, lazy });
    return this.#lastSequence;
  }

  /**
   * Stops in-flight writes from covering entries from `index` on, which a new leader is replacing.
   * Their completion would otherwise mark the replacements as durable before those are written.
   * Comparing terms on completion is not enough: a third leader may restore the first entries while
   * the write that overwrites them is still pending (the ABA problem).
   */
  invalidateFrom(index: Index): void {
    for (const write of this.#writes) if (write.lastIndex >= index) write.lastIndex = index - 1;
  }

  /** A snapshot replaced the log, so no in-flight write covers any entry. */
  invalidateAll(): void {
    for (const write of this.#writes) write.lastIndex = 0;
  }

  /**
   * Completes all writes up to `sequence`.
   * @returns the durable index, the released messages in order, and whether any write needed an
   *   fsync.
   */
  complete(sequence: number): {
    lastIndex: Index;
    messages: readonly Message[];
    isSynced: boolean;
  } {
    if (sequence > this.#lastSequence)
      failInvariant(
        `storage reported write ${sequence}, but the last write was ${this.#lastSequence}`,
      );
    let lastIndex = 0;
    let count = 0;
    let isSynced = false;
    for (const write of this.#writes) {
      if (write.sequence > sequence) break;
      lastIndex = Math.max(lastIndex, write.lastIndex);
      isSynced ||= !write.lazy;
      count++;
    }
    // Usually there is one write, whose list can be reused. After a disk hang there may be
    // thousands.
    if (count === 1)
      return { lastIndex, messages: (this.#writes.shift() as PendingWrite).messages, isSynced };
    return {
      lastIndex,
      messages: this.#writes.splice(0, count).flatMap(({ messages }) => messages),
      isSynced,
    };
  }
}
