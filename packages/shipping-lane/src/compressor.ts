/**
 * Compresses and decompresses chunks, possibly on another thread. Reserved: the lane does not use
 * compression yet. Chunks are compressed independently, so that any chunk can be resent alone.
 * Digests cover the uncompressed data.
 *
 * Input buffers are borrowed until the promise settles: the caller must not modify them, and the
 * compressor must not modify, detach or retain them. The caller owns the results. Calls may overlap
 * and may settle in any order; the caller limits their concurrency.
 */
export interface Compressor {
  /**
   * The algorithm name sent to the peer: 1 to 32 printable ASCII characters, such as `deflate-raw`.
   * A peer that does not support it receives uncompressed chunks.
   */
  readonly algorithm: string;
  /**
   * Compresses `chunk`, using at most `maxBytes` of memory plus a constant amount.
   * @returns null if the result would exceed `maxBytes`. The chunk is then sent uncompressed.
   * @throws the signal's reason if it aborts. Any other rejection means that the compressor is
   *   unavailable, not that the input is invalid.
   */
  compress(chunk: Uint8Array, maxBytes: number, signal?: AbortSignal): Promise<Uint8Array | null>;
  /**
   * Decompresses a chunk. Never allocates more than `length` bytes, which the caller has already
   * checked against its limit.
   * @returns null if the input is invalid or does not decompress to exactly `length` bytes. The
   *   peer is then at fault.
   * @throws the signal's reason if it aborts. Any other rejection means that the compressor is
   *   unavailable, not that the input is invalid.
   */
  decompress(
    compressed: Uint8Array,
    length: number,
    signal?: AbortSignal,
  ): Promise<Uint8Array | null>;
}
