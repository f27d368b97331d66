import { Block, SlabPool } from "./slab-pool.ts";

/** A block's size is rounded up to one of this many sizes between two powers of two. */
const sizesPerDoubling = 16;
/** Larger values get buffers of their own, so that deleting one never copies another. */
const maxPooledBytes = 1024 * 1024;

class ValueBlock extends Block {
  length = 0;
}

/** Stores the values that are too large for a page, by row key. */
export class LargeValues {
  readonly #blocks = new Map<string, ValueBlock>();
  /** The pools by the size of their blocks. */
  readonly #pools = new Map<number, SlabPool>();

  /** Returns a view of the value, valid until the next write. */
  get(key: string): Uint8Array {
    const { bytes, length } = this.#blocks.get(key) as ValueBlock;
    return new Uint8Array(bytes.buffer, bytes.byteOffset, length);
  }

  set(key: string, value: Uint8Array): void {
    const step = 2 ** (31 - Math.clz32(value.length)) / sizesPerDoubling;
    const size = Math.ceil(value.length / step) * step;
    let block = this.#blocks.get(key);
    if (block?.bytes.length !== size) {
      this.delete(key);
      block = this.#allocate(size);
      this.#blocks.set(key, block);
    }
    block.bytes.set(value);
    block.length = value.length;
  }

  delete(key: string): void {
    const block = this.#blocks.get(key);
    if (block === undefined) return;
    this.#blocks.delete(key);
    this.#pools.get(block.bytes.length)?.free(block);
  }

  /** Deletes all values, but keeps their memory until {@link trim}. */
  clear(): void {
    this.#blocks.clear();
    for (const pool of this.#pools.values()) pool.clear();
  }

  trim(): void {
    for (const pool of this.#pools.values()) pool.trim();
  }

  #allocate(size: number): ValueBlock {
    if (size > maxPooledBytes) return new ValueBlock(Buffer.allocUnsafeSlow(size));
    const pool = this.#pools.getOrInsertComputed(size, () => new SlabPool(size));
    return pool.allocate(ValueBlock);
  }
}
