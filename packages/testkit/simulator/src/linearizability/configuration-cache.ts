import type { LinearizedSet } from "./linearized-set.ts";
import type { Model } from "./model.ts";

const initialCapacity = 1024;
const empty = -1;
/**
 * Bytes per configuration besides its bit set: two hashes, a chain link, two bucket slots and a
 * reference to the state.
 */
const overheadBytes = 28;

/**
 * The configurations that a search has visited (Lowe 2017). A configuration is a set of linearized
 * operations and the resulting state.
 *
 * An earlier configuration *covers* a later one if it has the same required operations, an equal
 * state, and a subset of the optional operations. Any continuation of the later one also continues
 * the earlier one, because optional operations may be left out. This avoids searching every subset
 * of the operations with unknown outcomes.
 */
export class ConfigurationCache<State> {
  /**
   * Number of entries examined. Entries that differ only in optional operations share a hash chain,
   * which can get long.
   */
  comparisons = 0;
  readonly #equal: (a: State, b: State) => boolean;
  readonly #hash: ((state: State) => number) | undefined;
  readonly #stride: number;
  readonly #maxEntries: number;
  readonly #states: State[] = [];
  #capacity: number = initialCapacity;
  #buckets: Int32Array = new Int32Array(2 * initialCapacity).fill(empty);
  #chain: Int32Array = new Int32Array(initialCapacity);
  #low: Uint32Array = new Uint32Array(initialCapacity);
  #high: Uint32Array = new Uint32Array(initialCapacity);
  #words: Uint32Array;

  /**
   * @param maxBytes - memory limit. A full cache slows the search but does not affect correctness.
   */
  constructor(
    model: Pick<Model<State, never, never>, "equal" | "hash">,
    set: LinearizedSet,
    maxBytes: number,
  ) {
    this.#equal = model.equal?.bind(model) ?? Object.is;
    this.#hash = model.hash?.bind(model);
    this.#stride = set.words.length;
    this.#maxEntries = Math.floor(maxBytes / (4 * this.#stride + overheadBytes));
    this.#words = new Uint32Array(initialCapacity * this.#stride);
  }

  /** Number of cached configurations. */
  get size(): number {
    return this.#states.length;
  }

  /**
   * Adds a configuration.
   * @returns `false` if an earlier one covers it.
   */
  add(set: LinearizedSet, state: State): boolean {
    const low =
      this.#hash === undefined
        ? set.hashLow
        : (set.hashLow ^ Math.imul(this.#hash(state), 0x9e3779b1)) >>> 0;
    const high = set.hashHigh;
    const mask = this.#buckets.length - 1;
    for (
      let entry = this.#buckets[low & mask] as number;
      entry !== empty;
      entry = this.#chain[entry] as number
    ) {
      this.comparisons += 1;
      if (this.#low[entry] === low && this.#high[entry] === high && this.#covers(entry, set, state))
        return false;
    }
    if (this.size < this.#maxEntries) this.#insert(low, high, set, state);
    return true;
  }

  #covers(entry: number, set: LinearizedSet, state: State): boolean {
    const base = entry * this.#stride;
    for (let word = 0; word < set.requiredWords; word += 1) {
      if (this.#words[base + word] !== set.words[word]) return false;
    }
    for (let word = set.requiredWords; word < this.#stride; word += 1) {
      if (((this.#words[base + word] as number) & ~(set.words[word] as number)) !== 0) return false;
    }
    return this.#equal(this.#states[entry] as State, state);
  }

  #insert(low: number, high: number, set: LinearizedSet, state: State): void {
    if (this.size === this.#capacity) this.#grow();
    const entry = this.size;
    this.#states.push(state);
    this.#low[entry] = low;
    this.#high[entry] = high;
    this.#words.set(set.words, entry * this.#stride);
    this.#enter(entry, low);
  }

  #enter(entry: number, low: number): void {
    const bucket = low & (this.#buckets.length - 1);
    this.#chain[entry] = this.#buckets[bucket] as number;
    this.#buckets[bucket] = entry;
  }

  #grow(): void {
    this.#capacity = Math.min(2 * this.#capacity, Math.max(this.#maxEntries, initialCapacity));
    const chain = new Int32Array(this.#capacity);
    const low = new Uint32Array(this.#capacity);
    const high = new Uint32Array(this.#capacity);
    const words = new Uint32Array(this.#capacity * this.#stride);
    low.set(this.#low);
    high.set(this.#high);
    words.set(this.#words);
    this.#chain = chain;
    this.#low = low;
    this.#high = high;
    this.#words = words;
    this.#buckets = new Int32Array(2 * this.#buckets.length).fill(empty);
    for (let entry = 0; entry < this.size; entry += 1) this.#enter(entry, low[entry] as number);
  }
}
