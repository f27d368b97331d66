import { toDataView } from "@octopii/common";
import { openXxhash, type RunningXxhash, stateBytes, type Xxhash } from "../io/xxhash.ts";

/**
 * Input is hashed in slices of this size, which stay in the CPU cache between copying and hashing.
 */
const sliceBytes = 256 * 1024;
const sliceAt = Math.ceil(stateBytes / 64) * 64;
/** The address of the scratch buffer in the hasher's memory. */
export const scratchAt: number = sliceAt + sliceBytes;
/** The size of the scratch buffer. */
export const scratchBytes: number = 256 * 1024;
/** The size of the hasher's memory. */
export const hasherBytes: number = scratchAt + scratchBytes;

/**
 * Seeded xxHash64. Its fixed-size memory holds the state of an incremental hash, one slice of
 * input, and a scratch buffer. Consecutive records are copied to the scratch buffer together and
 * then hashed one by one.
 */
export class Hasher {
  readonly #xxhash: Xxhash;
  readonly #scratch: Uint8Array;
  /** The whole memory. The scratch buffer starts at `scratchAt`. */
  readonly view: DataView;
  /** Hashes a range of the memory. The 64-bit result may be signed or unsigned. */
  readonly hashAt: Xxhash["hash"];
  #fillCount = 0;

  constructor(xxhash: Xxhash) {
    this.#xxhash = xxhash;
    this.hashAt = xxhash.hash;
    this.view = toDataView(xxhash.memory);
    this.#scratch = xxhash.memory.subarray(scratchAt, scratchAt + scratchBytes);
  }

  /**
   * Counts the fills of the scratch buffer. A caller that sees it change must fill the buffer
   * again.
   */
  get fillCount(): number {
    return this.#fillCount;
  }

  hash(bytes: Uint8Array, seed: bigint): bigint {
    if (bytes.length > sliceBytes) return this.start(seed).update(bytes).digest();
    this.#xxhash.memory.set(bytes, sliceAt);
    return BigInt.asUintN(64, this.hashAt(sliceAt, bytes.length, seed));
  }

  /** Starts an incremental hash. */
  start(seed: bigint): HashStream {
    return new HashStream(this.#xxhash, seed);
  }

  /** Copies at most `scratchBytes` to the scratch buffer and returns the new `fillCount`. */
  fill(bytes: Uint8Array): number {
    this.#scratch.set(bytes);
    return ++this.#fillCount;
  }
}

/**
 * An incremental hash, equal to the hash of the concatenated input. The hasher may be used for
 * other input between updates.
 */
export class HashStream {
  readonly #memory: Uint8Array;
  readonly #running: RunningXxhash;

  constructor({ memory, start }: Xxhash, seed: bigint) {
    this.#memory = memory;
    this.#running = start(seed);
  }

  update(bytes: Uint8Array): this {
    for (let at = 0; at < bytes.length; at += sliceBytes) {
      const slice = bytes.subarray(at, at + sliceBytes);
      this.#memory.set(slice, sliceAt);
      this.#running.update(sliceAt, slice.length);
    }
    return this;
  }

  digest(): bigint {
    return BigInt.asUintN(64, this.#running.digest());
  }
}

let shared: Promise<Hasher> | null = null;

/**
 * Returns the shared hasher, which keeps no state between calls. It is compiled once per process,
 * in about 2 ms.
 */
export function openHasher(): Promise<Hasher> {
  shared ??= openXxhash(hasherBytes).then((xxhash) => new Hasher(xxhash));
  return shared;
}
