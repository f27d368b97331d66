import { aNumber, aString, checkArgument, rule } from "@octopii/common";
import type { Random } from "@octopii/interfaces";

/** The value that determines a run. The number 7 and the string "7" are the same seed. */
export type Seed = number | string;

/** A 128-bit key that identifies one stream of random numbers. */
export type RandomKey = readonly [number, number, number, number];

const multipliers = [0x9e3779b1, 0x85ebca6b, 0xc2b2ae35, 0x27d4eb2f] as const;

/** The splitmix32 finalizer: every input bit affects every output bit. */
function finish(word: number): number {
  let mixed = (word + 0x9e3779b9) | 0;
  mixed = Math.imul(mixed ^ (mixed >>> 16), 0x21f0aaad);
  mixed = Math.imul(mixed ^ (mixed >>> 15), 0x735a2d97);
  return (mixed ^ (mixed >>> 15)) >>> 0;
}

function absorb(word: number, text: string, multiplier: number): number {
  let mixed = word | 0;
  for (let index = 0; index < text.length; index += 1) {
    mixed = Math.imul(mixed ^ text.charCodeAt(index), multiplier);
    mixed = (mixed << 13) | (mixed >>> 19);
  }
  return finish(mixed ^ text.length);
}

/** Derives the key of the child stream `name` from `parent` and `name` alone. */
function deriveKey(parent: RandomKey, name: string): RandomKey {
  const a = absorb(parent[0], name, multipliers[0]);
  const b = absorb(parent[1] ^ a, name, multipliers[1]);
  const c = absorb(parent[2] ^ b, name, multipliers[2]);
  const d = absorb(parent[3] ^ c, name, multipliers[3]);
  return [finish(a ^ d), b, c, d];
}

/** The key of the root stream of `seed`. */
function deriveRootKey(seed: Seed): RandomKey {
  return deriveKey([0x6f63746f, 0x70696921, 0x73696d75, 0x6c617465], String(seed));
}

/** Returns a 32-bit hash of `text` that is identical in every process and on every machine. */
export function hashText(text: string): number {
  return absorb(0x6f637431, text, multipliers[1]);
}

const wordRange = 2 ** 32;

/**
 * A deterministic random number generator. It uses sfc32, which needs only 32-bit integer
 * arithmetic and passes PractRand. A fork depends only on the seed and its name, so drawing from
 * one stream never affects another.
 *
 * Source: sfc32 by Chris Doty-Humphrey (PractRand).
 */
export class SeededRandom implements Random {
  readonly #key: RandomKey;
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** Use {@link createRandom}. */
  constructor(key: RandomKey) {
    this.#key = key;
    this.#a = key[0] ^ key[3];
    this.#b = key[1];
    this.#c = key[2];
    for (let round = 0; round < 12; round += 1) this.uint32();
  }

  uint32(): number {
    const sum = (((this.#a + this.#b) | 0) + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  bytes(length: number): Uint8Array {
    checkArgument("bytes()", "length", length, aNumber);
    const bytes = new Uint8Array(length);
    let index = 0;
    for (; index + 4 <= length; index += 4) {
      const word = this.uint32();
      bytes[index] = word;
      bytes[index + 1] = word >>> 8;
      bytes[index + 2] = word >>> 16;
      bytes[index + 3] = word >>> 24;
    }
    for (let word = index < length ? this.uint32() : 0; index < length; index += 1, word >>>= 8)
      bytes[index] = word;
    return bytes;
  }

  fork(name: string): SeededRandom {
    checkArgument("fork()", "name", name, aString);
    return new SeededRandom(deriveKey(this.#key, name));
  }

  /**
   * A uniform integer in `[0, bound)`, without modulo bias. @param bound - an integer from 1 to
   * 2^32.
   */
  below(bound: number): number {
    if (!Number.isInteger(bound) || bound < 1 || bound > wordRange)
      throw new RangeError(`bound must be an integer from 1 to 2^32, but got ${bound}.`);
    const limit = wordRange - (wordRange % bound);
    let word = this.uint32();
    while (word >= limit) word = this.uint32();
    return word % bound;
  }

  /** A uniform integer in `[low, high]`, both ends included. */
  between(low: number, high: number): number {
    return low + this.below(high - low + 1);
  }

  /**
   * Returns true with probability `numerator / denominator`. Both are integers, so that results are
   * identical on every machine.
   */
  chance(numerator: number, denominator: number): boolean {
    return this.below(denominator) < numerator;
  }

  /** Returns a random element. @throws RangeError if `items` is empty. */
  pick<T>(items: readonly T[]): T {
    if (items.length === 0) throw new RangeError("Cannot pick from an empty array.");
    return items[this.below(items.length)] as T;
  }

  /**
   * Shuffles `items` in place and returns the array. Source: Fisher-Yates, Durstenfeld's version.
   */
  shuffle<T>(items: T[]): T[] {
    for (let last = items.length - 1; last > 0; last -= 1) {
      const chosen = this.below(last + 1);
      const item = items[last] as T;
      items[last] = items[chosen] as T;
      items[chosen] = item;
    }
    return items;
  }

  /**
   * Returns a positive, roughly exponentially distributed number with the given mean, at most 22
   * times the mean. It counts leading zeros instead of taking a logarithm, so that results are
   * bit-identical on every platform.
   */
  exponential(mean: number): number {
    checkArgument("exponential()", "mean", mean, aNumber);
    const word = this.uint32() || 1;
    const halvings = Math.clz32(word);
    const fraction = halvings === 31 ? 0 : ((word << (halvings + 1)) >>> 0) / wordRange;
    return (mean * (halvings + 1 - fraction)) / 1.5;
  }
}

/** Creates the root generator for `seed`. */
export function createRandom(seed: Seed): SeededRandom {
  checkArgument(
    "createRandom()",
    "seed",
    seed,
    rule("a number, bigint or string", (value) =>
      ["number", "bigint", "string"].includes(typeof value),
    ),
  );
  return new SeededRandom(deriveRootKey(seed));
}
