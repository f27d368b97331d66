import { allocateShared } from "../io/shared-chunk.ts";

const chunkBytes = 64 * 1024;
/** The minimum space for one read, so that a burst is returned in few pieces. */
const minRoomBytes = 16 * 1024;
/** Smaller reads are copied, so that a few retained bytes do not keep a whole chunk alive. */
const copyBelowBytes = 2 * 1024;

/**
 * The memory that streams are read into. Reads return views of shared chunks to avoid a second
 * copy.
 */
export class ReceiveBuffer {
  /**
   * Allocated on first use, so that importing the package cannot fail on an unsupported runtime.
   */
  #chunk: Uint8Array = new Uint8Array(0);
  #used = 0;

  /**
   * Returns at least 16 KiB for the next read. Call {@link take} to keep what was written to it.
   */
  room(): Uint8Array {
    if (this.#chunk.length - this.#used < minRoomBytes) {
      this.#chunk = allocateShared(chunkBytes);
      this.#used = 0;
    }
    return this.#used === 0 ? this.#chunk : this.#chunk.subarray(this.#used);
  }

  /** Returns the first `length` bytes of the last {@link room}. The caller owns them. */
  take(length: number): Uint8Array {
    const start = this.#used;
    if (length < copyBelowBytes) return this.#chunk.slice(start, start + length);
    this.#used += length;
    return this.#chunk.subarray(start, this.#used);
  }
}
