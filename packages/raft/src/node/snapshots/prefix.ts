import { createHash } from "node:crypto";
import type { SnapshotPrefix } from "../../messages.js";

/** Counts and hashes a prefix of a snapshot. */
export class PrefixHash {
  readonly #hash = createHash("sha256");
  bytes = 0;

  add(chunk: Uint8Array): void {
    this.#hash.update(chunk);
    this.bytes += chunk.length;
  }

  get prefix(): SnapshotPrefix {
    return { bytes: this.bytes, sha256: new Uint8Array(this.#hash.copy().digest()) };
  }

  matches({ bytes, sha256 }: SnapshotPrefix): boolean {
    return bytes === this.bytes && this.#hash.copy().digest().equals(sha256);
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
