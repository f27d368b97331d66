import { Slab } from "@octopii/common";

/** The unit of page cache writeback. */
export const pageBytes = 4096;

const zeros = new Uint8Array(pageBytes);
/** The minimum allocation for a page. */
const minHeadBytes = 512;
const heads = new Slab(4 * pageBytes);

/** A reused search buffer for one page and the start of the next. */
let searchBuffer = new Uint8Array(2 * pageBytes);

/**
 * Bytes that must precede a search pattern, with `gap` arbitrary bytes (such as a checksum) in
 * between.
 */
export interface PatternPrefix {
  readonly bytes: Uint8Array;
  readonly gap: number;
}

/** File content stored in pages. Pages that were only written with zeros use no memory. */
export class SparseBytes {
  size = 0;
  /**
   * The head of each page, covering at least the written part; the rest is zeros. This saves memory
   * because most files are much smaller than a page.
   */
  readonly #pages = new Map<number, Uint8Array>();
  /** The index of the most recently written page. */
  #latest = 0;

  /** Copies `bytes` to `position`, growing the file if necessary. */
  write(bytes: Uint8Array, position: number): void {
    let done = 0;
    while (done < bytes.length) {
      const at = position + done;
      const offset = at % pageBytes;
      const length = Math.min(pageBytes - offset, bytes.length - done);
      const part = length === bytes.length ? bytes : bytes.subarray(done, done + length);
      this.#writePage((at - offset) / pageBytes, part, offset);
      done += length;
    }
    this.size = Math.max(this.size, position + bytes.length);
  }

  /** Reads into `into` from `position` and returns the number of bytes read. */
  read(into: Uint8Array, position: number): number {
    const total = Math.max(0, Math.min(into.length, this.size - position));
    let isRestZero = false;
    let done = 0;
    while (done < total) {
      const at = position + done;
      const offset = at % pageBytes;
      const length = Math.min(pageBytes - offset, total - done);
      const page = this.#pages.get((at - offset) / pageBytes);
      // Zero the rest once instead of per hole: a preallocated file has hundreds of holes.
      if (!isRestZero && (page?.length ?? 0) < offset + length) {
        into.fill(0, done, total);
        isRestZero = true;
      }
      if (page !== undefined)
        into.set(
          offset === 0 && page.length <= length ? page : page.subarray(offset, offset + length),
          done,
        );
      done += length;
    }
    return total;
  }

  /** Truncates the file, or extends it with zeros. Truncated bytes do not reappear on extension. */
  resize(size: number): void {
    if (size < this.size) {
      const keep = Math.ceil(size / pageBytes);
      for (const index of [...this.#pages.keys()]) if (index >= keep) this.#pages.delete(index);
      if (size % pageBytes !== 0) this.#pages.get(keep - 1)?.fill(0, size % pageBytes);
    }
    this.size = size;
  }

  /** Returns a copy of the whole content. */
  toBytes(): Uint8Array {
    const bytes = new Uint8Array(this.size);
    this.read(bytes, 0);
    return bytes;
  }

  /**
   * Returns true if the content contains `pattern`. Searches the most recently written page first,
   * then backwards from the end.
   */
  contains(pattern: Uint8Array, prefix?: PatternPrefix): boolean {
    if (this.#latestPageContains(pattern, prefix)) return true;
    const windowBytes = pageBytes + Math.max(0, pattern.length - 1);
    if (searchBuffer.length < windowBytes) searchBuffer = new Uint8Array(windowBytes);
    const isAt = (index: number): boolean => {
      const length = this.read(searchBuffer.subarray(0, windowBytes), index * pageBytes);
      return this.#windowContains(
        Buffer.from(searchBuffer.buffer, 0, length),
        index,
        pattern,
        prefix,
      );
    };
    // A match that ends in this page may start in the previous one.
    const latest = this.#latest;
    if (isAt(latest) || (latest > 0 && isAt(latest - 1))) return true;
    const others = [...this.#pages.keys()].filter(
      (index) => index !== latest && index !== latest - 1,
    );
    return others.sort((a, b) => b - a).some(isAt);
  }

  clone(): SparseBytes {
    const copy = new SparseBytes();
    copy.size = this.size;
    for (const [index, page] of this.#pages) copy.#pages.set(index, copyPage(page, page.length));
    return copy;
  }

  /** The fast path: most searches match in the most recently written page, and need no copy. */
  #latestPageContains(pattern: Uint8Array, prefix?: PatternPrefix): boolean {
    const page = this.#pages.get(this.#latest);
    if (page === undefined) return false;
    const length = Math.min(page.length, this.size - this.#latest * pageBytes);
    return this.#windowContains(
      Buffer.from(page.buffer, page.byteOffset, length),
      this.#latest,
      pattern,
      prefix,
    );
  }

  /** @param window - The content starting at page `index`. */
  #windowContains(
    window: Buffer,
    index: number,
    pattern: Uint8Array,
    prefix?: PatternPrefix,
  ): boolean {
    if (prefix === undefined) return window.includes(pattern as Buffer);
    const found = new Uint8Array(prefix.bytes.length);
    for (
      let at = window.indexOf(pattern);
      at >= 0 && at < window.length;
      at = window.indexOf(pattern, at + 1)
    ) {
      const position = index * pageBytes + at - prefix.gap - found.length;
      if (position < 0) continue;
      this.read(found, position);
      if (Buffer.compare(found, prefix.bytes) === 0) return true;
    }
    return false;
  }

  #writePage(index: number, bytes: Uint8Array, offset: number): void {
    let page = this.#pages.get(index);
    if (page === undefined && isZero(bytes)) return;
    const end = offset + bytes.length;
    if (page === undefined || page.length < end) {
      page = copyPage(page, Math.min(pageBytes, Math.max(minHeadBytes, 2 * end)));
      this.#pages.set(index, page);
    }
    page.set(bytes, offset);
    this.#latest = index;
  }
}

function copyPage(head: Uint8Array | undefined, length: number): Uint8Array {
  const copy = heads.allocate(length);
  if (head !== undefined) copy.set(head);
  return copy;
}

/** Returns true if `bytes` (at most one page) is all zeros, as in a preallocation write. */
function isZero(bytes: Uint8Array): boolean {
  return (
    bytes[0] === 0 &&
    bytes[bytes.length - 1] === 0 &&
    Buffer.compare(bytes, zeros.subarray(0, bytes.length)) === 0
  );
}
