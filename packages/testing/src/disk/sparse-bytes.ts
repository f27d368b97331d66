import { Slab } from "../slab.js";

/** The unit in which a page cache writes back, in bytes. */
export const pageBytes = 4096;

const zeros = new Uint8Array(pageBytes);
/** The least that is kept of a page. */
const minHeadBytes = 512;
const heads = new Slab(4 * pageBytes);

/** Where a search looks at a page and the beginning of the next; kept, because searches are many. */
let searched = new Uint8Array(2 * pageBytes);

/** What must stand before a pattern, with `gap` bytes of any kind between the two: a checksum, say. */
export interface Lead {
  readonly bytes: Uint8Array;
  readonly gap: number;
}

/** The bytes of a file in pages; pages that hold nothing but zeros take no memory. */
export class SparseBytes {
  size = 0;
  /** The beginning of each page, as far as it was written at least: most files are far shorter than a page. The rest is zeros. */
  readonly #pages = new Map<number, Uint8Array>();
  /** The page that was written last. */
  #latest = 0;

  /** Copies `bytes` to `position`, growing the file if they end behind it. */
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

  /** Fills `into` from `position`. @returns how many bytes there were before the end of the file. */
  read(into: Uint8Array, position: number): number {
    const total = Math.max(0, Math.min(into.length, this.size - position));
    let isRestZero = false;
    let done = 0;
    while (done < total) {
      const at = position + done;
      const offset = at % pageBytes;
      const length = Math.min(pageBytes - offset, total - done);
      const page = this.#pages.get((at - offset) / pageBytes);
      // Once for all gaps: a file that is filled ahead has hundreds.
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

  /** Cuts the file, or extends it with zeros. What was cut is gone: extending again gives zeros. */
  resize(size: number): void {
    if (size < this.size) {
      const keep = Math.ceil(size / pageBytes);
      for (const index of [...this.#pages.keys()]) if (index >= keep) this.#pages.delete(index);
      if (size % pageBytes !== 0) this.#pages.get(keep - 1)?.fill(0, size % pageBytes);
    }
    this.size = size;
  }

  /** All bytes, in an array of its own. */
  toBytes(): Uint8Array {
    const bytes = new Uint8Array(this.size);
    this.read(bytes, 0);
    return bytes;
  }

  /** Whether `pattern` stands somewhere in it. Looks where it was written last, then from the end on. */
  holds(pattern: Uint8Array, lead?: Lead): boolean {
    if (this.#latestHolds(pattern, lead)) return true;
    const windowBytes = pageBytes + Math.max(0, pattern.length - 1);
    if (searched.length < windowBytes) searched = new Uint8Array(windowBytes);
    const isAt = (index: number): boolean => {
      const length = this.read(searched.subarray(0, windowBytes), index * pageBytes);
      return this.#isIn(Buffer.from(searched.buffer, 0, length), index, pattern, lead);
    };
    // What ends in a page may begin in the one before it.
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
    for (const [index, page] of this.#pages) copy.#pages.set(index, copyOf(page, page.length));
    return copy;
  }

  /** Most searches end here, without a copy. */
  #latestHolds(pattern: Uint8Array, lead?: Lead): boolean {
    const page = this.#pages.get(this.#latest);
    if (page === undefined) return false;
    const length = Math.min(page.length, this.size - this.#latest * pageBytes);
    return this.#isIn(
      Buffer.from(page.buffer, page.byteOffset, length),
      this.#latest,
      pattern,
      lead,
    );
  }

  /** @param window - what stands from the beginning of the page `index` on. */
  #isIn(window: Buffer, index: number, pattern: Uint8Array, lead?: Lead): boolean {
    if (lead === undefined) return window.includes(pattern as Buffer);
    const found = new Uint8Array(lead.bytes.length);
    for (
      let at = window.indexOf(pattern);
      at >= 0 && at < window.length;
      at = window.indexOf(pattern, at + 1)
    ) {
      const position = index * pageBytes + at - lead.gap - found.length;
      if (position < 0) continue;
      this.read(found, position);
      if (Buffer.compare(found, lead.bytes) === 0) return true;
    }
    return false;
  }

  #writePage(index: number, bytes: Uint8Array, offset: number): void {
    let page = this.#pages.get(index);
    if (page === undefined && isZero(bytes)) return;
    const end = offset + bytes.length;
    if (page === undefined || page.length < end) {
      page = copyOf(page, Math.min(pageBytes, Math.max(minHeadBytes, 2 * end)));
      this.#pages.set(index, page);
    }
    page.set(bytes, offset);
    this.#latest = index;
  }
}

function copyOf(head: Uint8Array | undefined, length: number): Uint8Array {
  const copy = heads.allocate(length);
  if (head !== undefined) copy.set(head);
  return copy;
}

/** Whether there is nothing but zeros in at most a page of bytes: files are filled with them ahead of what is written. */
function isZero(bytes: Uint8Array): boolean {
  return (
    bytes[0] === 0 &&
    bytes[bytes.length - 1] === 0 &&
    Buffer.compare(bytes, zeros.subarray(0, bytes.length)) === 0
  );
}
