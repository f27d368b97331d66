import type { IndexRange } from "../types.ts";

/** A set of indexes, kept as ranges, so that its memory grows with the number of gaps. */
export class RangeSet {
  /** In ascending order: the first index of each range, then the index after it. */
  readonly #bounds: number[] = [];

  /** The number of ranges. */
  get size(): number {
    return this.#bounds.length / 2;
  }

  /** The index after the last range, or 0 if the set is empty. */
  get end(): number {
    return this.#bounds.at(-1) ?? 0;
  }

  *[Symbol.iterator](): IterableIterator<IndexRange> {
    for (let at = 0; at < this.#bounds.length; at += 2) yield this.#getRange(at);
  }

  /** Adds `[first, next)`, and joins it with the ranges that it overlaps or touches. */
  add(first: number, next: number): void {
    if (first >= next) return;
    const from = this.#countBounds(first - 1);
    const to = this.#countBounds(next);
    // An end of the new range is a bound only if it lies outside the existing ranges.
    const added = from % 2 === 0 ? [first] : [];
    if (to % 2 === 0) added.push(next);
    this.#bounds.splice(from, to - from, ...added);
  }

  /** Removes the indexes from `index` on. */
  removeFrom(index: number): void {
    this.#bounds.length = this.#countBounds(index - 1);
    if (this.#bounds.length % 2 === 1) this.#bounds.push(index);
  }

  /** Removes the ranges that end before `index`. */
  removeBefore(index: number): void {
    const count = this.#countBounds(index);
    if (count > 1) this.#bounds.splice(0, count - (count % 2));
  }

  /** Returns the range that contains `index`, or null. */
  find(index: number): IndexRange | null {
    const count = this.#countBounds(index);
    return count % 2 === 0 ? null : this.#getRange(count - 1);
  }

  /** Returns the first index from `index` on that is not in the set. */
  findGap(index: number): number {
    const count = this.#countBounds(index);
    return count % 2 === 0 ? index : (this.#bounds[count] ?? index);
  }

  /** Returns the distance from `index`, which is not in the set, to the next range. */
  measureGap(index: number): number {
    return (this.#bounds[this.#countBounds(index)] ?? Number.POSITIVE_INFINITY) - index;
  }

  #getRange(at: number): IndexRange {
    return { first: this.#bounds[at] ?? 0, next: this.#bounds[at + 1] ?? 0 };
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
