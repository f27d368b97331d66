import { Block } from "./slab-pool.ts";

export const pageBytes: number = 16 * 1024;
/** Larger values are stored outside the page, so that any two rows fit in one page. */
export const maxInlineBytes = 4_096;

const slotBytes = 2;
const headerBytes = 4;
/** The value length of a row whose value is stored outside the page. */
const overflowLength = 0xffff;

const toWords = ({ buffer, byteOffset }: Buffer): Uint16Array =>
  new Uint16Array(buffer, byteOffset, pageBytes / 2);

/**
 * Rows in key order, in one buffer: a slotted page. The buffer starts with the offsets of the
 * records, in key order. The records fill it from its end, in the order of their insertion. Each
 * is the key's length (u16), the value's length (u16), the key and the value.
 */
export class Page extends Block {
  /** The page is responsible for the keys `from <= key < to`. */
  from = "";
  to = "\u0100";
  count = 0;
  /** The size of the rows, without the gaps that deletions have left. */
  usedBytes = 0;
  /** The index of the last inserted row, to detect ascending keys. -2 if there is none. */
  lastInsert = -2;
  #recordsStart = pageBytes;
  /** The buffer as u16 values, for offsets and lengths. Records are aligned to two bytes. */
  #words = toWords(this.bytes);
  // The getters of a typed array are slow.
  #buffer = this.bytes.buffer;
  #byteOffset = this.bytes.byteOffset;

  override moveTo(bytes: Buffer): void {
    super.moveTo(bytes);
    this.#words = toWords(bytes);
    this.#buffer = bytes.buffer;
    this.#byteOffset = bytes.byteOffset;
  }

  /** Returns the index of a key, or the complement (`~`) of the index that it would get. */
  find(key: string): number {
    const { bytes } = this;
    const words = this.#words;
    const keyLength = key.length;
    let low = 0;
    let high = this.count;
    // The lengths of the prefixes that `key` shares with the rows at the search's two bounds. All
    // rows in between share the shorter prefix too, so each comparison can skip it.
    let lowShared = 0;
    let highShared = 0;
    while (low < high) {
      const middle = (low + high) >> 1;
      const record = words[middle] as number;
      const length = words[record >> 1] as number;
      const end = Math.min(length, keyLength);
      let at = Math.min(lowShared, highShared);
      let order = 0;
      for (; at < end; at++) {
        // V8 has many representations of strings, so looking up the method on each one is slow.
        const byte = String.prototype.charCodeAt.call(key, at);
        order = (bytes[record + headerBytes + at] as number) - byte;
        if (order !== 0) break;
      }
      order ||= length - keyLength;
      if (order === 0) return middle;
      if (order < 0) {
        low = middle + 1;
        lowShared = at;
      } else {
        high = middle;
        highShared = at;
      }
    }
    return ~low;
  }

  hasKeyAt(index: number, key: string): boolean {
    if (index >= this.count) return false;
    const { bytes } = this;
    const record = this.#words[index] as number;
    if (this.#words[record >> 1] !== key.length) return false;
    // The keys of a page mostly differ at the end.
    for (let at = key.length - 1; at >= 0; at--)
      if (bytes[record + headerBytes + at] !== String.prototype.charCodeAt.call(key, at))
        return false;
    return true;
  }

  getKey(index: number): string {
    const record = this.#words[index] as number;
    const start = record + headerBytes;
    return this.bytes.toString("latin1", start, start + (this.#words[record >> 1] as number));
  }

  /** Returns a view of the value, valid until the page changes, or null for an overflow value. */
  getValue(index: number): Uint8Array | null {
    const words = this.#words;
    const record = words[index] as number;
    const length = words[(record >> 1) + 1] as number;
    const start = this.#byteOffset + record + headerBytes + (words[record >> 1] as number);
    return length === overflowLength ? null : new Uint8Array(this.#buffer, start, length);
  }

  /**
   * Inserts a row. A null `value` marks an overflow value, which the caller stores outside the
   * page. Returns false, and changes nothing, if the row does not fit.
   */
  insert(index: number, key: string, value: Uint8Array | null): boolean {
    const size = (headerBytes + key.length + (value?.length ?? 0) + 1) & ~1;
    if (this.usedBytes + slotBytes + size > pageBytes) return false;
    if (slotBytes * (this.count + 1) + size > this.#recordsStart) {
      // The row fits only after compaction. If the page is nearly full, let the caller split it
      // instead, because it would need another compaction on almost every write.
      if (this.usedBytes > 0.9 * pageBytes) return false;
      this.#compact();
    }
    const { bytes } = this;
    const words = this.#words;
    this.#recordsStart -= size;
    const record = this.#recordsStart;
    words.copyWithin(index + 1, index, this.count++);
    words[index] = record;
    words[record >> 1] = key.length;
    words[(record >> 1) + 1] = value?.length ?? overflowLength;
    for (let i = key.length - 1; i >= 0; i--)
      bytes[record + headerBytes + i] = String.prototype.charCodeAt.call(key, i);
    if (value !== null) bytes.set(value, record + headerBytes + key.length);
    this.usedBytes += slotBytes + size;
    this.lastInsert = index;
    return true;
  }

  /** Overwrites a value of the same length in place. Otherwise returns false without a change. */
  replace(index: number, value: Uint8Array): boolean {
    const header = (this.#words[index] as number) >> 1;
    if (value.length > maxInlineBytes || this.#words[header + 1] !== value.length) return false;
    this.bytes.set(value, 2 * header + headerBytes + (this.#words[header] as number));
    return true;
  }

  remove(index: number): void {
    this.usedBytes -= slotBytes + this.#measure(index);
    this.#words.copyWithin(index, index + 1, this.count--);
  }

  /** Removes the rows from `index` on. */
  truncate(index: number): void {
    while (this.count > index) this.usedBytes -= slotBytes + this.#measure(--this.count);
    if (index === 0) this.#recordsStart = pageBytes;
    this.lastInsert = -2;
  }

  /** Copies the rows of `source` from `index` on. They must fit, and follow this page's rows. */
  append(source: Page, index: number): void {
    if (index < source.count) this.#compact();
    for (let i = index; i < source.count; i++) {
      this.#words[this.count++] = this.#addRecord(source, i);
      this.usedBytes += slotBytes + source.#measure(i);
    }
  }

  /** Replaces the rows with those of `source`. */
  #copy(source: Page): void {
    this.bytes.set(source.bytes);
    this.#recordsStart = source.#recordsStart;
    this.count = source.count;
    this.usedBytes = source.usedBytes;
  }

  #measure(index: number): number {
    const header = (this.#words[index] as number) >> 1;
    const length = this.#words[header + 1] as number;
    const valueBytes = length === overflowLength ? 0 : length;
    return (headerBytes + (this.#words[header] as number) + valueBytes + 1) & ~1;
  }

  #addRecord(source: Page, index: number): number {
    const size = source.#measure(index);
    const [from, to] = [source.#words, this.#words];
    const start = (from[index] as number) >> 1;
    this.#recordsStart -= size;
    const record = this.#recordsStart >> 1;
    // Copy short records in a loop: calling `set` costs as much as copying 256 bytes.
    if (size > 256) to.set(from.subarray(start, start + size / 2), record);
    else for (let i = 0; i < size >> 1; i++) to[record + i] = from[start + i] as number;
    return this.#recordsStart;
  }

  /** Closes the gaps between the records. */
  #compact(): void {
    if (slotBytes * this.count + pageBytes - this.#recordsStart === this.usedBytes) return;
    scratch.#copy(this);
    this.#recordsStart = pageBytes;
    for (let i = 0; i < this.count; i++) this.#words[i] = this.#addRecord(scratch, i);
  }
}

const scratch = new Page(Buffer.allocUnsafeSlow(pageBytes));
