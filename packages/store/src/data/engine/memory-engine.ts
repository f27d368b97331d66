import type { Engine } from "./engine.js";
import { maxInlineBytes, Page, pageBytes } from "./page.js";
import { createTree, type Tree } from "./tree.js";

// The engine keeps a few freed pages and buffers for reuse, because V8 runs a full garbage
// collection for every 64 MiB of buffers that are allocated.
const maxSparePages = 64;
const maxSpareBuffers = 8;
const maxSpareBufferBytes = 1024 * 1024;

/**
 * Reads rows from a B+ tree of pages. A page packs many rows into one buffer outside the JavaScript
 * heap. With an object per row, garbage collection would pause for a second per million rows.
 */
class RowReader {
  /** All pages, keyed by the lower bound of their key range. */
  protected readonly pages: Tree<Page>;
  /** The values that are too large for a page, by row key. Each has an ArrayBuffer of its own. */
  protected readonly overflow: Tree<Uint8Array>;
  /** Caches the last page lookup, because a write usually follows a read of the same row. */
  protected lastPage: Page;

  constructor(pages: Tree<Page>, overflow: Tree<Uint8Array>) {
    this.pages = pages;
    this.overflow = overflow;
    this.lastPage = pages.get("") as Page;
  }

  get(key: string, borrow?: boolean): Uint8Array | undefined {
    const page = this.findPage(key);
    const index = page.find(key);
    if (index < 0) return undefined;
    const value = page.getValue(index) ?? (this.overflow.get(key) as Uint8Array);
    return borrow ? value : copy(value);
  }

  *range(
    from: string,
    to: string,
    reverse: boolean,
    borrow?: boolean,
  ): Generator<[string, Uint8Array], void, void> {
    if (from >= to) return;
    let page = this.findPage(reverse ? to : from);
    for (; ; page = reverse ? this.findPrevious(page) : this.findPage(page.to)) {
      const [start, end] = select(page, from, to);
      for (let i = start; i < end; i++) {
        const index = reverse ? start + end - 1 - i : i;
        const key = page.getKey(index);
        const value = page.getValue(index) ?? (this.overflow.get(key) as Uint8Array);
        yield [key, borrow ? value : copy(value)];
      }
      if (reverse ? page.from <= from : page.to >= to) return;
    }
  }

  count(from: string, to: string, limit: number): number {
    let count = 0;
    for (let next = from; next < to && count < limit; ) {
      const page = this.findPage(next);
      const [start, end] = select(page, from, to);
      count += end - start;
      next = page.to;
    }
    return Math.min(count, limit);
  }

  protected findPage(key: string): Page {
    if (key < this.lastPage.from || key >= this.lastPage.to)
      this.lastPage = (this.pages.getPairOrNextLower(key) as [string, Page])[1];
    return this.lastPage;
  }

  protected findPrevious(page: Page): Page {
    return (this.pages.nextLowerPair(page.from) as [string, Page])[1];
  }
}

/** The writable tree of rows. Snapshots share its pages, so it copies a shared page on write. */
class Rows extends RowReader {
  readonly #snapshots = new Set<RowReader>();
  readonly #sparePages: Page[] = [];
  readonly #spareBuffers: ArrayBufferLike[] = [];
  #epoch = 0;

  constructor() {
    const pages = createTree<Page>();
    pages.set("", new Page());
    super(pages, createTree());
  }

  put(key: string, value: Uint8Array): void {
    let page = this.#makeWritable(this.findPage(key));
    let index = page.find(key);
    if (index >= 0 && page.replace(index, value)) return;
    if (index >= 0) this.#remove(page, index, key);
    else index = ~index;
    const inline = value.length > maxInlineBytes ? null : value;
    if (inline === null) this.overflow.set(key, this.#copyLarge(value));
    while (!page.insert(index, key, inline)) {
      // The page is full, so split it. If keys arrive in ascending order, split at the insertion
      // point, because splitting in the middle would leave every page half empty.
      const at = index === page.lastInsert + 1 ? index : page.count >> 1;
      const right = this.#createPage(at < page.count ? page.getKey(at) : key, page.to);
      right.append(page, at);
      page.truncate(at);
      page.to = right.from;
      if (key >= right.from) [page, index] = [right, index - at];
    }
  }

  delete(key: string): void {
    const index = this.findPage(key).find(key);
    if (index < 0) return;
    const page = this.#makeWritable(this.lastPage);
    this.#remove(page, index, key);
    if (page.usedBytes >= pageBytes / 4) return;
    if (page.from !== "" && this.#merge(this.findPrevious(page), page)) return;
    const next = this.pages.get(page.to);
    if (next !== undefined) this.#merge(page, next);
  }

  snapshot(): ReturnType<Engine["snapshot"]> {
    const reader = new RowReader(this.pages.clone(), this.overflow.clone());
    this.#snapshots.add(reader);
    this.#epoch++;
    return {
      get: (key) => reader.get(key),
      range: (from, to, reverse) => reader.range(from, to, reverse),
      release: () => void this.#snapshots.delete(reader),
    };
  }

  #isShared(page: Page): boolean {
    return this.#snapshots.size > 0 && page.epoch < this.#epoch;
  }

  #makeWritable(page: Page): Page {
    if (!this.#isShared(page)) return page;
    const clone = this.#createPage(page.from, page.to);
    clone.copy(page);
    return clone;
  }

  #createPage(from: string, to: string): Page {
    const page = Object.assign(this.#sparePages.pop() ?? new Page(), { from, to });
    page.epoch = this.#epoch;
    page.truncate(0);
    this.pages.set(from, page);
    this.lastPage = page;
    return page;
  }

  /** Merges two adjacent pages if one is empty or the result is at most 75% full. */
  #merge(left: Page, right: Page): boolean {
    const hasEmpty = left.count === 0 || right.count === 0;
    if (!hasEmpty && left.usedBytes + right.usedBytes > 0.75 * pageBytes) return false;
    const page = this.#makeWritable(left);
    page.append(right, 0);
    page.to = right.to;
    this.pages.delete(right.from);
    this.lastPage = page;
    if (!this.#isShared(right) && this.#sparePages.length < maxSparePages)
      this.#sparePages.push(right);
    return true;
  }

  #remove(page: Page, index: number, key: string): void {
    const isLarge = page.getValue(index) === null;
    page.remove(index);
    if (!isLarge) return;
    const { buffer } = this.overflow.get(key) as Uint8Array;
    this.overflow.delete(key);
    if (this.#snapshots.size > 0 || buffer.byteLength > maxSpareBufferBytes) return;
    if (this.#spareBuffers.push(buffer) > maxSpareBuffers) this.#spareBuffers.shift();
  }

  #copyLarge(value: Uint8Array): Uint8Array {
    const { length } = value;
    const index = this.#spareBuffers.findLastIndex(
      ({ byteLength }) => length <= byteLength && byteLength <= 2 * length,
    );
    // The extra space lets a slightly larger value reuse the buffer.
    const buffer =
      index < 0
        ? Buffer.allocUnsafeSlow(length + (length >> 5)).buffer
        : (this.#spareBuffers.splice(index, 1)[0] as ArrayBufferLike);
    const stored = new Uint8Array(buffer, 0, length);
    stored.set(value);
    return stored;
  }
}

/** Creates an engine that keeps its rows in memory. Each node needs its own. */
export function memoryEngine(): Engine {
  let rows = new Rows();
  return {
    get: (key, borrow) => rows.get(key, borrow),
    peek: (key) => rows.get(key, true),
    range: (from, to, reverse, borrow) => rows.range(from, to, reverse, borrow),
    count: (from, to, limit) => rows.count(from, to, limit),
    put: (key, value) => rows.put(key, value),
    delete: (key) => rows.delete(key),
    snapshot: () => rows.snapshot(),
    async restore(batches) {
      const restored = new Rows();
      for await (const batch of batches) for (const [key, value] of batch) restored.put(key, value);
      rows = restored;
    },
    close: async () => undefined,
  };
}

/** Returns the indexes `start <= index < end` of a page's rows with `from <= key < to`. */
function select(page: Page, from: string, to: string): [start: number, end: number] {
  const start = from <= page.from ? 0 : page.find(from);
  const end = to >= page.to ? page.count : page.find(to);
  return [start < 0 ? ~start : start, end < 0 ? ~end : end];
}

/** Copies a value. Small copies use Buffer's shared pool, which is faster than a new allocation. */
function copy(value: Uint8Array): Uint8Array {
  const { buffer, byteOffset } = Buffer.allocUnsafe(value.length);
  const copied = new Uint8Array(buffer, byteOffset, value.length);
  copied.set(value);
  return copied;
}
