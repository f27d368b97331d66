import type { Engine } from "./engine.ts";
import { LargeValues } from "./large-values.ts";
import { maxInlineBytes, Page, pageBytes } from "./page.ts";
import { RowHints } from "./row-hints.ts";
import { SlabPool } from "./slab-pool.ts";
import { createTree } from "./tree.ts";

/**
 * Stores rows in a B+ tree of pages. A page packs many rows into one buffer outside the JavaScript
 * heap. With an object per row, garbage collection would pause for a second per million rows.
 */
class Rows {
  readonly #pool = new SlabPool(pageBytes);
  /** All pages, keyed by the lower bound of their key range. */
  readonly #pages = createTree<Page>();
  readonly #hints = new RowHints(this.#pool);
  readonly #overflow = new LargeValues();
  /** Caches the last page lookup, because a write usually follows a read of the same row. */
  #lastPage = this.#createPage("", "\u0100");

  get(key: string, borrow?: boolean): Uint8Array | undefined {
    let page = this.#hints.findPage(key);
    let { index } = this.#hints;
    if (page === null) {
      page = this.#findPage(key);
      index = page.find(key);
      if (index < 0) return undefined;
      this.#hints.add(page, index);
    } else this.#lastPage = page;
    const value = page.getValue(index) ?? this.#overflow.get(key);
    return borrow ? value : copy(value);
  }

  /** Reads a row that is about to be written. It uses no hint, because the row is often new. */
  peek(key: string): Uint8Array | undefined {
    const page = this.#findPage(key);
    const index = page.find(key);
    return index < 0 ? undefined : (page.getValue(index) ?? this.#overflow.get(key));
  }

  *range(
    from: string,
    to: string,
    reverse: boolean,
    borrow?: boolean,
  ): Generator<[string, Uint8Array], void, void> {
    if (from >= to) return;
    let page = this.#findPage(reverse ? to : from);
    for (; ; page = reverse ? this.#findPrevious(page) : this.#findPage(page.to)) {
      const [start, end] = select(page, from, to);
      for (let i = start; i < end; i++) {
        const index = reverse ? start + end - 1 - i : i;
        const key = page.getKey(index);
        const value = page.getValue(index) ?? this.#overflow.get(key);
        yield [key, borrow ? value : copy(value)];
      }
      if (reverse ? page.from <= from : page.to >= to) return;
    }
  }

  count(from: string, to: string, limit: number): number {
    let count = 0;
    for (let next = from; next < to && count < limit;) {
      const page = this.#findPage(next);
      const [start, end] = select(page, from, to);
      count += end - start;
      next = page.to;
    }
    return Math.min(count, limit);
  }

  #findPage(key: string): Page {
    if (key < this.#lastPage.from || key >= this.#lastPage.to)
      this.#lastPage = (this.#pages.getPairOrNextLower(key) as [string, Page])[1];
    return this.#lastPage;
  }

  #findPrevious(page: Page): Page {
    return (this.#pages.nextLowerPair(page.from) as [string, Page])[1];
  }

  put(key: string, value: Uint8Array): void {
    let page = this.#findPage(key);
    let index = page.find(key);
    if (index >= 0 && page.replace(index, value)) return;
    const inline = value.length > maxInlineBytes ? null : value;
    if (inline === null) this.#overflow.set(key, value);
    else if (index >= 0 && page.getValue(index) === null) this.#overflow.delete(key);
    if (index >= 0) page.remove(index);
    else index = ~index;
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
    const page = this.#findPage(key);
    const index = page.find(key);
    if (index < 0) return;
    if (page.getValue(index) === null) this.#overflow.delete(key);
    page.remove(index);
    if (page.usedBytes >= pageBytes / 4) return;
    if (page.from !== "" && this.#merge(this.#findPrevious(page), page)) return;
    const next = this.#pages.get(page.to);
    if (next !== undefined) this.#merge(page, next);
  }

  /** Reuses the memory of the old rows, so that the process never holds two states. */
  async restore(batches: AsyncIterable<[string, Uint8Array][]>): Promise<void> {
    for (const part of [this.#pool, this.#pages, this.#overflow]) part.clear();
    this.#lastPage = this.#createPage("", "\u0100");
    for await (const batch of batches) for (const [key, value] of batch) this.put(key, value);
    this.#pool.trim();
    this.#overflow.trim();
  }

  #createPage(from: string, to: string): Page {
    const page = Object.assign(this.#pool.allocate(Page), { from, to });
    this.#pages.set(from, page);
    return page;
  }

  /** Merges two adjacent pages if one is empty or the result is at most 75% full. */
  #merge(left: Page, right: Page): boolean {
    const hasEmpty = left.count === 0 || right.count === 0;
    if (!hasEmpty && left.usedBytes + right.usedBytes > 0.75 * pageBytes) return false;
    left.append(right, 0);
    left.to = right.to;
    this.#pages.delete(right.from);
    this.#pool.free(right);
    this.#lastPage = left;
    return true;
  }
}

/**
 * Creates an engine that keeps its rows in memory. Each node needs its own.
 *
 * With values of 64 KiB or more, `node --initial-old-space-size=128` reduces garbage collection.
 */
export function memoryEngine(): Engine & AsyncDisposable {
  const rows = new Rows();
  return {
    get: rows.get.bind(rows),
    peek: rows.peek.bind(rows),
    range: rows.range.bind(rows),
    count: rows.count.bind(rows),
    put: rows.put.bind(rows),
    delete: rows.delete.bind(rows),
    restore: rows.restore.bind(rows),
    close: async () => undefined,
    [Symbol.asyncDispose]: async () => undefined,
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
