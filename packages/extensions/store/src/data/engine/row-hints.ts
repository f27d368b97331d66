import { hashText } from "@octopii/common";
import type { Page } from "./page.ts";
import type { SlabPool } from "./slab-pool.ts";

/** The low bits of a hint hold the index of a row. A page has fewer than 4,096 rows. */
const indexBits = 12;
/** The table doubles until it has this many hints for each page, which take 1 to 2 KiB. */
const hintsPerPage = 256;
/** The table never shrinks, so it is limited to 4 MiB. */
const maxHints = 1 << 20;

/**
 * Remembers where rows were found, like InnoDB's adaptive hash index. Searching the tree and a page
 * misses the CPU's caches at almost every step.
 *
 * Writes never update a hint. It is used only if the row at that place still has the key.
 */
export class RowHints {
  /** The index of the row that the last successful {@link findPage} found. */
  index = 0;
  readonly #pool: SlabPool;
  /** By the hash of a key: the slot of a page, and the index of a row in it. */
  #hints = new Uint32Array(hintsPerPage);
  #hash = 0;

  constructor(pool: SlabPool) {
    this.#pool = pool;
  }

  /** Returns the page that has the row, or null if there is no valid hint. */
  findPage(key: string): Page | null {
    this.#hash = hashText(0, key);
    const hint = this.#hints[this.#hash & (this.#hints.length - 1)] as number;
    const page = this.#pool.blocks[hint >>> indexBits] as Page | undefined;
    this.index = hint & ((1 << indexBits) - 1);
    return page?.hasKeyAt(this.index, key) ? page : null;
  }

  /** Records the place of the row that {@link findPage} has just missed. */
  add(page: Page, index: number): void {
    const { length } = this.#hints;
    if (length < Math.min(maxHints, hintsPerPage * this.#pool.blocks.length))
      this.#hints = new Uint32Array(2 * length);
    this.#hints[this.#hash & (this.#hints.length - 1)] = (page.slot << indexBits) | index;
  }
}
