import { type ChunkReader, concatBytes, encodeListHeader, readU64 } from "@octopii/common";
import type { Index } from "@octopii/raft";
import { encodeNumbers } from "../protocol/encode-numbers.ts";

const formatVersion = 1;
/** Each skip is a manual decision, so a larger count means corruption. */
const maxSkipped = 65_536;

/**
 * Tracks which entries the cluster has decided to skip, and which of them the current state was
 * built without.
 */
export class SkippedEntries {
  readonly #decided = new Set<Index>();
  readonly #skipped = new Set<Index>();

  /** Records the decision to skip an entry. It takes effect when the entry is next applied. */
  decide(index: Index): void {
    this.#decided.add(index);
  }

  /** Called before applying an entry. Returns true, and records the skip, if it must be skipped. */
  trySkip(index: Index): boolean {
    if (this.#decided.size === 0 || !this.#decided.has(index)) return false;
    this.#skipped.add(index);
    return true;
  }

  /** Whether the state was built without the entry. */
  has(index: Index): boolean {
    return this.#skipped.has(index);
  }

  /** The sum of the indexes that the state was built without. */
  get checksum(): number {
    return [...this.#skipped].reduce((sum, index) => sum + index, 0);
  }

  /** Called when the state is reset. The cluster's decisions are kept. */
  restart(): void {
    this.#skipped.clear();
  }

  /** `version u8, count u32`, then each index as a u64; little-endian. */
  encode(): Uint8Array {
    const indexes = encodeNumbers([...this.#skipped]);
    return concatBytes([encodeListHeader(formatVersion, this.#skipped.size), indexes]);
  }

  /** Replaces the set of applied skips with the output of {@link encode}. */
  async restore(reader: ChunkReader): Promise<void> {
    await reader.expectVersion("skipped entries", formatVersion);
    const count = await reader.expectCount("skipped entries", maxSkipped);
    this.#skipped.clear();
    for (let i = 0; i < count; i++) this.#skipped.add(readU64(await reader.expect(8), 0));
  }
}
