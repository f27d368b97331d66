import { broken } from "../assert.js";
import type { Message } from "../messages.js";
import type { Index } from "../types.js";

interface PendingWrite {
  readonly sequence: number;
  /** Entries up to here are durable when the write is, as far as later writes have not replaced them. */
  lastIndex: Index;
  readonly promises: readonly Message[];
  /** It needs no flush of its own. */
  readonly lazy: boolean;
}

/**
 * So many writes may wait before those that need no flush are told by the one before them, and the answers that they hold back are lost, as in a
 * network: each heartbeat brings one, and a disk may hang for a day.
 */
const maxGathering = 1_000;

/** Writes that storage has not reported durable, oldest first, and the promises that each of them holds back. */
export class PendingWrites {
  #writes: PendingWrite[] = [];
  #lastSequence = 0;

  get size(): number {
    return this.#writes.length;
  }

  /** @returns the new write's sequence number. */
  add(lastIndex: Index, promises: readonly Message[], lazy: boolean): number {
    if (lazy && this.#writes.length >= maxGathering) return this.#lastSequence;
    this.#writes.push({ sequence: ++this.#lastSequence, lastIndex, promises, lazy });
    return this.#lastSequence;
  }

  /**
   * Entries from `index` on are about to be replaced: writes in flight say nothing about them any more. Without this, the
   * completion of a first write of some index could pass for that of a third, after a second had replaced it (A→B→A).
   */
  voidFrom(index: Index): void {
    for (const write of this.#writes) if (write.lastIndex >= index) write.lastIndex = index - 1;
  }

  /** A snapshot replaced the log: no write in flight says anything about it. */
  voidAll(): void {
    for (const write of this.#writes) write.lastIndex = 0;
  }

  /**
   * Everything up to `sequence` is durable. @returns the index up to which the log is, the promises set free, in order, and whether there was
   * anything to flush.
   */
  complete(sequence: number): {
    lastIndex: Index;
    promises: readonly Message[];
    isFlushed: boolean;
  } {
    if (sequence > this.#lastSequence)
      broken(`storage reported write ${sequence}, the last one was ${this.#lastSequence}`);
    let lastIndex = 0;
    let count = 0;
    let isFlushed = false;
    for (const write of this.#writes) {
      if (write.sequence > sequence) break;
      lastIndex = Math.max(lastIndex, write.lastIndex);
      isFlushed ||= !write.lazy;
      count++;
    }
    // Most often there is one write, and its list will do. After a disk has hung there may be thousands.
    if (count === 1)
      return { lastIndex, promises: (this.#writes.shift() as PendingWrite).promises, isFlushed };
    return {
      lastIndex,
      promises: this.#writes.splice(0, count).flatMap(({ promises }) => promises),
      isFlushed,
    };
  }
}
