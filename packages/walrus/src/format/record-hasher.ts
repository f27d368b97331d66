import { toDataView } from "@octopii/common";
import { type Hasher, scratchAt, scratchBytes } from "./hasher.ts";
import { checksumAt, verifyRecord } from "./record-codec.ts";

const noBytes = new Uint8Array(0);
/** A record of at least this size is copied to the scratch buffer without its neighbors. */
const minLoneBytes = 16 * 1024;

/**
 * Computes the checksums of records in one array, without modifying it. The array is copied to the
 * hasher's scratch buffer in large chunks, so a record needs no copy or view of its own.
 */
export class RecordHasher {
  readonly seed: bigint;
  readonly #hasher: Hasher;
  readonly #view: DataView;
  readonly #hash: Hasher["hashAt"];
  #bytes: Uint8Array = noBytes;
  #limit = 0;
  /** The range of the array that is in the scratch buffer, and the fill that put it there. */
  #start = 0;
  #end = 0;
  #currentFill = -1;

  constructor(hasher: Hasher, seed: bigint) {
    this.seed = seed;
    this.#hasher = hasher;
    this.#view = hasher.view;
    this.#hash = hasher.hashAt;
  }

  /** Selects `bytes`, up to `limit`, as the input. Call it again whenever the bytes change. */
  begin(bytes: Uint8Array, limit: number): this {
    this.#bytes = bytes;
    this.#limit = limit;
    this.#currentFill = -1;
    return this;
  }

  /**
   * Computes the checksum, signed or unsigned, of record `[at, end)` for file offset `position`.
   * The record must fit in the scratch buffer.
   */
  checksum(at: number, end: number, position: number): bigint {
    const address = this.#locate(at, end);
    // Offsets in a segment have 32 bits.
    this.#view.setUint32(address + checksumAt, position, true);
    this.#view.setUint32(address + checksumAt + 4, 0, true);
    return this.#hash(address, end - at, this.seed);
  }

  /** Verifies the checksum of record `[at, end)` for file offset `position`. */
  verify(at: number, end: number, position: number): boolean {
    if (end - at > scratchBytes)
      return verifyRecord(
        this.#bytes,
        toDataView(this.#bytes),
        at,
        position,
        this.seed,
        this.#hasher,
      );
    const view = this.#view;
    const address = this.#locate(at, end);
    // The checksum is computed with the record's file offset in its own field. Save the stored
    // value, put the offset there, and then write the hash over it to compare the two.
    const field = address + checksumAt;
    const low = view.getInt32(field, true);
    const high = view.getInt32(field + 4, true);
    view.setUint32(field, position, true);
    view.setUint32(field + 4, 0, true);
    view.setBigInt64(field, this.#hash(address, end - at, this.seed), true);
    const isRight = view.getInt32(field, true) === low && view.getInt32(field + 4, true) === high;
    // The scratch buffer now holds the computed checksum instead of the stored one, so a second
    // check of this corrupt record would pass. Force a new copy.
    if (!isRight) this.#currentFill = -1;
    return isRight;
  }

  /** Copies the record to the scratch buffer if necessary, and returns its address. */
  #locate(at: number, end: number): number {
    if (end > this.#end || at < this.#start || this.#currentFill !== this.#hasher.fillCount) {
      // A reverse read needs the preceding records next.
      const isReverseRead = at < this.#start && this.#currentFill === this.#hasher.fillCount;
      // A chunk usually ends within a record, whose start is then copied again with the next chunk.
      // That waste grows with the records, so a long record is copied alone.
      const chunkBytes = end - at < minLoneBytes ? scratchBytes : end - at;
      this.#start = isReverseRead ? Math.max(0, end - chunkBytes) : at;
      this.#end = Math.max(end, Math.min(this.#limit, this.#start + chunkBytes));
      this.#currentFill = this.#hasher.fill(this.#bytes.subarray(this.#start, this.#end));
    }
    return scratchAt + at - this.#start;
  }
}
