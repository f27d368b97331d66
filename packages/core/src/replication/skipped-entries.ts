import type { Index } from "@octopii/raft";
import type { ChunkReader } from "../storage/snapshots/chunk-reader.js";

const formatVersion = 1;
const headerBytes = 5;
/** Each is an operator's decision: nobody makes so many. */
const maxSkipped = 65_536;
const twoTo32 = 2 ** 32;

/** The entries that the cluster skips, as far as this replica knows, and those of them that its state was indeed built without. */
export class SkippedEntries {
  readonly #decided = new Set<Index>();
  readonly #skipped = new Set<Index>();

  /** The cluster skips the entry: {@link passes} says so when it comes, or comes again. */
  decide(index: Index): void {
    this.#decided.add(index);
  }

  /** The entry is to be applied now. @returns whether it is left out instead. */
  passes(index: Index): boolean {
    if (this.#decided.size === 0 || !this.#decided.has(index)) return false;
    this.#skipped.add(index);
    return true;
  }

  /** Whether the state was built without the entry. */
  has(index: Index): boolean {
    return this.#skipped.has(index);
  }

  /** The state begins anew. What the cluster has decided stays. */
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

  /** Reads what {@link encode} wrote, in the place of what the state was built without until now. */
  async restore(reader: ChunkReader): Promise<void> {
    const head = await reader.expect(headerBytes);
    const version = head[0];
    const count = new DataView(head.buffer, head.byteOffset).getUint32(1, true);
    if (version !== formatVersion) {
      throw new Error(
        `The snapshot's list of skipped entries has format ${version}; this release reads format ${formatVersion}.`,
      );
    }
    if (count > maxSkipped)
      throw new Error(`The snapshot tells of ${count} skipped entries; that cannot be.`);
    this.#skipped.clear();
    for (let i = 0; i < count; i++) {
      const item = await reader.expect(8);
      const view = new DataView(item.buffer, item.byteOffset);
      this.#skipped.add(view.getUint32(4, true) * twoTo32 + view.getUint32(0, true));
    }
  }
}
