/**
 * glibc gives an allocation of this size a mapping of its own, which it returns to the system when
 * it is freed. It keeps the memory of smaller ones in the process.
 */
const maxSlabBytes = 33 * 1024 * 1024;
/**
 * A slab is dropped only once this much more is free, so that it is not allocated again at once.
 */
const marginBytes = 1024 * 1024;

/** The owner of one slot of a {@link SlabPool}. */
export class Block {
  /** The slot's memory. Freeing another block may replace it with a copy. */
  bytes: Buffer;
  /** The slot's position in its pool. */
  slot = -1;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
  }

  /** Called after the content has been copied to `bytes`. */
  moveTo(bytes: Buffer): void {
    this.bytes = bytes;
  }
}

/**
 * Allocates blocks of one size from large buffers. It fills the slot of a freed block with the last
 * one, so the last slabs become empty whichever blocks are freed, and their memory is returned.
 */
export class SlabPool {
  /** The allocated blocks, by slot. Only the pool may change them. */
  readonly blocks: Block[] = [];
  readonly #slotBytes: number;
  /** The free slots, the last one first. */
  readonly #free: Buffer[] = [];
  /** The number of slots in each slab. They double, so that a small store stays small. */
  readonly #slabs: number[] = [];

  constructor(slotBytes: number) {
    this.#slotBytes = slotBytes;
  }

  /** @param Kind - Is constructed with memory that is not initialized. */
  allocate<Kind extends Block>(Kind: new (bytes: Buffer) => Kind): Kind {
    if (this.#free.length === 0) this.#addSlab();
    const block = new Kind(this.#free.pop() as Buffer);
    block.slot = this.blocks.push(block) - 1;
    return block;
  }

  free(block: Block): void {
    const last = this.blocks.pop() as Block;
    this.#free.push(last.bytes);
    if (last !== block) {
      block.bytes.set(last.bytes);
      last.moveTo(block.bytes);
      last.slot = block.slot;
      this.blocks[block.slot] = last;
    }
    this.trim();
  }

  /** Frees all blocks, but keeps the slabs until {@link trim}. */
  clear(): void {
    for (const { bytes } of this.blocks.splice(0).reverse()) this.#free.push(bytes);
  }

  /** Drops the slabs that are empty. */
  trim(): void {
    const margin = Math.ceil(marginBytes / this.#slotBytes);
    while (this.#free.length >= (this.#slabs.at(-1) ?? Infinity) + margin)
      this.#free.splice(0, this.#slabs.pop());
  }

  #addSlab(): void {
    const size = this.#slotBytes;
    const count = Math.min(2 ** this.#slabs.length, Math.ceil(maxSlabBytes / size));
    const slab = Buffer.allocUnsafeSlow(count * size);
    this.#slabs.push(count);
    for (let at = slab.length; at > 0; at -= size) this.#free.push(slab.subarray(at - size, at));
  }
}
