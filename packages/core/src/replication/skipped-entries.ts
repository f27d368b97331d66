import type { Index } from "@octopii/raft";
import type { ChunkReader } from "../storage/snapshots/chunk-reader.js";

const formatVersion = 1;
const headerBytes = 5;
/** Each skip is a manual decision, so a larger count means corruption. */
const maxSkipped = 65_536;
const twoTo32 = 2 ** 32;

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
    const bytes = new Uint8Array(headerBytes + 8 * this.#skipped.size);
    const view = new DataView(bytes.buffer);
    view.setUint8(0, formatVersion);
    view.setUint32(1, this.#skipped.size, true);
    [...this.#skipped].forEach((index, i) => {
      view.setUint32(headerBytes + 8 * i, index % twoTo32, true);
      view.setUint32(headerBytes + 8 * i + 4, index / twoTo32, true);
    });
    return bytes;
  }

  /** Replaces the set of applied skips with the output of {@link encode}. */
  async restore(reader: ChunkReader): Promise<void> {
    const head = await reader.expect(headerBytes);
    const version = head[0];
    const count = new DataView(head.buffer, head.byteOffset).getUint32(1, true);
    if (version !== formatVersion) {
      throw new Error(
        `The snapshot's skipped entries have format ${version}, but this release reads format ${formatVersion}.`,
      );
    }
    if (count > maxSkipped)
      throw new Error(
        `The snapshot is corrupt: it declares ${count} skipped entries, but the limit is ${maxSkipped}.`,
      );
    this.#skipped.clear();
    for (let i = 0; i < count; i++) {
      const item = await reader.expect(8);
      const view = new DataView(item.buffer, item.byteOffset);
      this.#skipped.add(view.getUint32(4, true) * twoTo32 + view.getUint32(0, true));
    }
  }
}
