import { type Entry, entryMemoryBytes, entryWireBytes, type Index } from "../types.ts";

/**
 * Dropped batches leave holes at the front of the array. It is compacted when they exceed this
 * count and half its length.
 */
const compactAt = 1024;

/**
 * Batches with fewer entries are small. This many consecutive small batches are merged, because
 * each batch costs two objects.
 */
const smallBatch = 32;
/** A batch with this much data is not merged, because eviction drops whole batches. */
const largeBatchBytes = 16 * 1024;

/** Entries that were appended together. */
interface Batch {
  readonly firstIndex: Index;
  readonly entries: readonly Entry[];
  readonly dataBytes: number;
  /** Data bytes of all earlier batches: a prefix sum for computing the size of any range. */
  readonly dataBytesBefore: number;
}

/**
 * The newest entries of the log, contiguous up to the last one. Older entries are read from storage
 * on demand.
 *
 * Entries stay in their original batches because they go to disk, followers and the state machine
 * in those batches. Most operations therefore cost per batch, not per entry.
 */
export class EntryCache {
  #batches: (Batch | undefined)[] = [];
  #head = 0;
  /** The index of the next entry pushed. */
  #nextIndex: Index;
  /** Earlier entries count as dropped, even if a batch still contains them. */
  #firstIndex: Index;
  /** Memory used by the cached batches. */
  #bytes = 0;
  /** Data bytes of all entries ever pushed and not truncated. */
  #dataBytes = 0;
  /** The number of consecutive small batches at the end. */
  #smallCount = 0;

  /** @param firstIndex - the index of the next entry pushed. */
  constructor(firstIndex: Index) {
    this.#firstIndex = firstIndex;
    this.#nextIndex = firstIndex;
  }

  /** The index of the oldest cached entry, or of the next one pushed when there is none. */
  get firstIndex(): Index {
    return this.#firstIndex;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Appends one or more entries. The cache takes ownership of the array. */
  push(entries: readonly Entry[]): void {
    const before = this.#dataBytes;
    this.#add(entries);
    const isSmall = entries.length < smallBatch && this.#dataBytes - before < largeBatchBytes;
    this.#smallCount = isSmall ? this.#smallCount + 1 : 0;
    if (this.#smallCount === smallBatch) this.#mergeSmall();
  }

  #mergeSmall(): void {
    const merged: Entry[] = [];
    for (
      let at = Math.max(this.#head, this.#batches.length - smallBatch);
      at < this.#batches.length;
      at++
    ) {
      for (const entry of (this.#batches[at] as Batch).entries) merged.push(entry);
    }
    this.#popFrom((merged[0] as Entry).index);
    this.#add(merged);
  }

  #add(entries: readonly Entry[]): void {
    const dataBytes = sumDataBytes(entries, entries.length);
    const batch: Batch = {
      firstIndex: this.#nextIndex,
      entries,
      dataBytes,
      dataBytesBefore: this.#dataBytes,
    };
    this.#batches.push(batch);
    this.#bytes += getMemoryBytes(batch);
    this.#dataBytes += dataBytes;
    this.#nextIndex += entries.length;
  }

  /**
   * Returns the entries in `[from, to]` that fit in `maxBytes`, and at least one. The range must be
   * cached. Do not modify the result.
   */
  slice(from: Index, to: Index, maxBytes: number): readonly Entry[] {
    let at = this.#find(from);
    const { firstIndex, entries, dataBytes } = this.#batches[at] as Batch;
    const isWhole = firstIndex === from && to - from === entries.length - 1;
    if (isWhole && dataBytes + entries.length * entryWireBytes <= maxBytes) return entries;
    const taken: Entry[] = [];
    let room = maxBytes;
    for (let position = from - firstIndex; from + taken.length <= to; position++) {
      if (position === (this.#batches[at] as Batch).entries.length) {
        at++;
        position = 0;
      }
      const entry = (this.#batches[at] as Batch).entries[position] as Entry;
      room -= entry.data.length + entryWireBytes;
      if (room < 0 && taken.length > 0) break;
      taken.push(entry);
    }
    return taken;
  }

  /** The data bytes of the entries in `[from, to]`, which must be cached; 0 for an empty range. */
  dataBytes(from: Index, to: Index): number {
    return to < from ? 0 : this.#dataBytesBefore(to + 1) - this.#dataBytesBefore(from);
  }

  #dataBytesBefore(index: Index): number {
    if (index === this.#nextIndex) return this.#dataBytes;
    const { firstIndex, entries, dataBytesBefore } = this.#batches[this.#find(index)] as Batch;
    return dataBytesBefore + sumDataBytes(entries, index - firstIndex);
  }

  /** Drops `index` and everything after it. */
  truncate(index: Index): void {
    if (index <= this.#firstIndex) {
      this.reset(index);
      return;
    }
    const cut = this.#batches[this.#find(index)] as Batch;
    this.#popFrom(cut.firstIndex);
    if (cut.firstIndex < index) this.#add(cut.entries.slice(0, index - cut.firstIndex));
  }

  /** Removes the batch that starts at `index` and all later ones. */
  #popFrom(index: Index): void {
    this.#smallCount = 0;
    while (this.#nextIndex > index) {
      const last = this.#batches.pop() as Batch;
      this.#bytes -= getMemoryBytes(last);
      this.#dataBytes = last.dataBytesBefore;
      this.#nextIndex = last.firstIndex;
    }
  }

  /**
   * Drops the oldest batches until the cache holds at most `maxBytes`, keeping entries above
   * `upTo`.
   */
  shrink(maxBytes: number, upTo: Index): void {
    while (this.#bytes > maxBytes && this.#dropFirst(upTo));
    this.#compact();
  }

  /** Drops the entries up to `index`. */
  dropThrough(index: Index): void {
    while (this.#dropFirst(index));
    this.#firstIndex = Math.max(this.#firstIndex, Math.min(index + 1, this.#nextIndex));
    this.#compact();
  }

  /** @returns false if there is no batch that ends at or before `upTo`. */
  #dropFirst(upTo: Index): boolean {
    const first = this.#batches[this.#head];
    if (first === undefined || first.firstIndex + first.entries.length - 1 > upTo) return false;
    this.#bytes -= getMemoryBytes(first);
    this.#batches[this.#head++] = undefined;
    this.#firstIndex = first.firstIndex + first.entries.length;
    return true;
  }

  #compact(): void {
    if (this.#head > compactAt && this.#head * 2 > this.#batches.length) {
      this.#batches = this.#batches.slice(this.#head);
      this.#head = 0;
    }
  }

  /** Drops everything. The next entry pushed has `nextIndex`. */
  reset(nextIndex: Index): void {
    this.#batches = [];
    this.#head = 0;
    this.#smallCount = 0;
    this.#bytes = 0;
    this.#firstIndex = nextIndex;
    this.#nextIndex = nextIndex;
  }

  /** Returns the position of the batch containing `index`, which must be cached. */
  #find(index: Index): number {
    let high = this.#batches.length - 1;
    // Nearly every lookup hits the newest batch.
    if (index >= (this.#batches[high] as Batch).firstIndex) return high;
    let low = this.#head;
    while (low < high) {
      const middle = (low + high + 1) >>> 1;
      if ((this.#batches[middle] as Batch).firstIndex <= index) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

const getMemoryBytes = ({ entries, dataBytes }: Batch): number =>
  dataBytes + entries.length * entryMemoryBytes;

/** Sums the data bytes of the first `count` entries. */
function sumDataBytes(entries: readonly Entry[], count: number): number {
  let bytes = 0;
  for (let position = 0; position < count; position++)
    bytes += (entries[position] as Entry).data.length;
  return bytes;
}
