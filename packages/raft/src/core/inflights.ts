import type { Index } from "../types.ts";

/** The initial capacity of the ring. It doubles as needed. */
const initialSize = 16;

/**
 * A follower's unacknowledged appends: a ring of their last indexes, bounded by count and bytes.
 */
export class Inflights {
  readonly #maxCount: number;
  readonly #maxBytes: number;
  #lastIndexes: Index[];
  #sizes: number[];
  #start = 0;
  #count = 0;
  #bytes = 0;

  /**
   * @param maxCount - at least 1.
   * @param maxBytes - a larger message is still sent when nothing else is in flight.
   */
  constructor(maxCount: number, maxBytes: number) {
    this.#maxCount = maxCount;
    this.#maxBytes = maxBytes;
    const size = Math.min(maxCount, initialSize);
    this.#lastIndexes = new Array<Index>(size).fill(0);
    this.#sizes = new Array<number>(size).fill(0);
  }

  get count(): number {
    return this.#count;
  }

  get isFull(): boolean {
    return this.#count >= this.#maxCount || this.#bytes >= this.#maxBytes;
  }

  /** Records a message that ends at `lastIndex` and carries `bytes` of data. */
  add(lastIndex: Index, bytes: number): void {
    if (this.#count === this.#lastIndexes.length) this.#grow();
    const slot = (this.#start + this.#count) % this.#lastIndexes.length;
    this.#lastIndexes[slot] = lastIndex;
    this.#sizes[slot] = bytes;
    this.#count++;
    this.#bytes += bytes;
  }

  /** Frees the messages acknowledged up to `index`. */
  freeThrough(index: Index): void {
    while (this.#count > 0 && (this.#lastIndexes[this.#start] as Index) <= index) {
      this.#bytes -= this.#sizes[this.#start] as number;
      this.#start = (this.#start + 1) % this.#lastIndexes.length;
      this.#count--;
    }
  }

  reset(): void {
    this.#start = 0;
    this.#count = 0;
    this.#bytes = 0;
  }

  #grow(): void {
    const { length } = this.#lastIndexes;
    const unrolled = (ring: readonly number[]): number[] => {
      const next = new Array<number>(2 * length).fill(0);
      for (let at = 0; at < length; at++) next[at] = ring[(this.#start + at) % length] as number;
      return next;
    };
    this.#lastIndexes = unrolled(this.#lastIndexes);
    this.#sizes = unrolled(this.#sizes);
    this.#start = 0;
  }
}
