import { crc32 } from "node:zlib";
import type { SnapshotPrefix } from "../../messages.ts";

/**
 * Counts and checksums a prefix of a snapshot. Two prefixes of one snapshot differ only if the
 * leader has replaced its file, which is too rare to justify a slower hash.
 */
export class PrefixHash {
  #crc32 = 0;
  bytes = 0;

  add(chunk: Uint8Array): void {
    // For an empty array without backing memory, Node.js's `crc32` discards the running checksum,
    // so empty chunks are skipped.
    if (chunk.length > 0) this.#crc32 = crc32(chunk, this.#crc32);
    this.bytes += chunk.length;
  }

  get prefix(): SnapshotPrefix {
    return { bytes: this.bytes, crc32: this.#crc32 };
  }

  matches(other: SnapshotPrefix): boolean {
    return other.bytes === this.bytes && other.crc32 === this.#crc32;
  }
}

/**
 * Reads and verifies `prefix` from `source`. The caller must close `source`.
 * @param watch - wraps the chunks while the prefix is read.
 * @returns the remaining chunks, or null if `source` does not start with `prefix`.
 */
export async function skipPrefix(
  source: AsyncIterator<Uint8Array>,
  prefix: SnapshotPrefix,
  watch: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>,
): Promise<AsyncIterable<Uint8Array> | null> {
  // Omit `return`, so that leaving the loop does not close the source.
  const chunks = { [Symbol.asyncIterator]: () => ({ next: () => source.next() }) };
  const hash = new PrefixHash();
  for await (const chunk of watch(chunks)) {
    const missing = prefix.bytes - hash.bytes;
    hash.add(chunk.subarray(0, missing));
    if (chunk.length >= missing)
      return hash.matches(prefix) ? joined(chunk.subarray(missing), chunks) : null;
  }
  return null;
}

async function* joined(
  first: Uint8Array,
  rest: AsyncIterable<Uint8Array>,
): AsyncGenerator<Uint8Array, void, void> {
  yield first;
  yield* rest;
}
