import type { LiveCursor } from "../state/topic-index.js";

/**
 * How far a cursor has delivered entries, and which of them `ack()` has acknowledged. These are
 * kept as ranges, so memory grows with the number of gaps, not of entries.
 */
export class Deliveries implements LiveCursor {
  #end: number;
  /** In ascending order: the first index of each acknowledged range, then the index after it. */
  readonly #bounds: number[] = [];

  constructor(position: number) {
    this.#end = position;
  }

  /** The index after the last delivered entry. */
  get position(): number {
    return this.#end;
  }

  /** Entries that a seek repeats or a back truncation replaces lose their acknowledgements. */
  set position(end: number) {
    if (end < this.#end) {
      this.#bounds.length = this.#countBounds(end - 1);
      if (this.#bounds.length % 2 === 1) this.#bounds.push(end);
    }
    this.#end = end;
  }

  /** Does nothing if the entry is acknowledged already, or has to be delivered again first. */
  acknowledge(index: number): void {
    if (index >= this.#end || this.findGap(index) > index) return;
    // A bound that the entry shares with a neighboring range disappears, which joins the two.
    for (const bound of [index, index + 1]) {
      const count = this.#countBounds(bound);
      if (this.#bounds[count - 1] === bound) this.#bounds.splice(count - 1, 1);
      else this.#bounds.splice(count, 0, bound);
    }
  }

  /** Returns the first unacknowledged index from `index` on. */
  findGap(index: number): number {
    const count = this.#countBounds(index);
    return count % 2 === 0 ? index : (this.#bounds[count] ?? index);
  }

  /** Returns the distance from the unacknowledged `index` to the next acknowledged one. */
  measureGap(index: number): number {
    return (this.#bounds[this.#countBounds(index)] ?? Number.POSITIVE_INFINITY) - index;
  }

  /** Frees the ranges that a cursor at `position` has passed. */
  release(position: number): void {
    const count = this.#countBounds(position);
    this.#bounds.splice(0, count - (count % 2));
  }

  /** Counts the bounds up to and including `index`. The count is odd within a range. */
  #countBounds(index: number): number {
    let low = 0;
    let high = this.#bounds.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((this.#bounds[middle] ?? 0) > index) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
