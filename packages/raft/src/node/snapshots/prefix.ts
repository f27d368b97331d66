import { createHash } from "node:crypto";
import type { SnapshotPrefix } from "../../messages.js";

/** Counts and hashes the beginning of a snapshot. */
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
 * Reads `source` as far as `prefix` reaches. Whoever calls this ends `source`.
 * @param watch - what the chunks pass through meanwhile.
 * @returns all that follows; null if it begins with other bytes.
 */
export async function behindPrefix(
  source: AsyncIterator<Uint8Array>,
  prefix: SnapshotPrefix,
  watch: (chunks: AsyncIterable<Uint8Array>) => AsyncIterable<Uint8Array>,
): Promise<AsyncIterable<Uint8Array> | null> {
  // Without `return`: to leave the loop must not end it.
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
