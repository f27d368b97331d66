import { type Entry, entryMemoryBytes, entryWireBytes, type Index } from "../types.js";

/** Dropped batches leave holes at the front of the array; it is compacted when they are most of it. */
const compactAt = 1024;

/** A batch of fewer is small. So many small ones in a row become one: each would keep two objects alive for next to nothing. */
const smallBatch = 32;

/** Entries that were appended together. */
interface Batch {
  readonly firstIndex: Index;
  readonly entries: readonly Entry[];
  readonly dataBytes: number;
  /** Of all that was pushed before it: what lies between two places is a difference, however many batches that are. */
  readonly dataBytesBefore: number;
}

/**
 * The newest entries of the log, contiguous up to the last one. Older ones are read from storage when somebody needs them.
 *
 * They are kept in the batches in which they came, for that is how they go to the disk, to followers and to the state machine: what costs
 * something for each entry elsewhere costs it once for each batch here.
 */
export class EntryCache {
  #batches: (Batch | undefined)[] = [];
  #head = 0;
  /** Of the next entry pushed. */
  #nextIndex: Index;
  /** Everything before it counts as forgotten, though a batch may still hold some of that. */
  #firstIndex: Index;
  /** What the cached batches cost in memory. */
  #bytes = 0;
  /** The data of all that was ever pushed, and not truncated. */
  #dataBytes = 0;
  /** How many of the newest batches in a row are small. */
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

  /** Adds entries, at least one, that follow the last one. The array is the cache's from now on: nobody changes it. */
  push(entries: readonly Entry[]): void {
    this.#add(entries);
    this.#smallCount = entries.length < smallBatch ? this.#smallCount + 1 : 0;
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
    const dataBytes = dataBytesOf(entries, entries.length);
    const batch: Batch = {
      firstIndex: this.#nextIndex,
      entries,
      dataBytes,
      dataBytesBefore: this.#dataBytes,
    };
    this.#batches.push(batch);
    this.#bytes += memoryOf(batch);
    this.#dataBytes += dataBytes;
    this.#nextIndex += entries.length;
  }

  /** Entries in `[from, to]`, all cached, oldest first; as many as fit in `maxBytes`, and at least one. Not to be changed. */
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

  /** How many bytes of data the entries in `[from, to]` have, all of them cached; 0 if there are none. */
  dataBytes(from: Index, to: Index): number {
    return to < from ? 0 : this.#dataBytesBefore(to + 1) - this.#dataBytesBefore(from);
  }

  #dataBytesBefore(index: Index): number {
    if (index === this.#nextIndex) return this.#dataBytes;
    const { firstIndex, entries, dataBytesBefore } = this.#batches[this.#find(index)] as Batch;
    return dataBytesBefore + dataBytesOf(entries, index - firstIndex);
  }

  /** Forgets `index` and everything after it. */
  truncate(index: Index): void {
    if (index <= this.#firstIndex) {
      this.reset(index);
      return;
    }
    const cut = this.#batches[this.#find(index)] as Batch;
    this.#popFrom(cut.firstIndex);
    if (cut.firstIndex < index) this.#add(cut.entries.slice(0, index - cut.firstIndex));
  }

  /** Takes away the newest batches, back to the one that begins with `index`. */
  #popFrom(index: Index): void {
    this.#smallCount = 0;
    while (this.#nextIndex > index) {
      const last = this.#batches.pop() as Batch;
      this.#bytes -= memoryOf(last);
      this.#dataBytes = last.dataBytesBefore;
      this.#nextIndex = last.firstIndex;
    }
  }

  /** Drops the oldest batches, none that reaches above `upTo`, until the cache holds at most `maxBytes`. */
  shrink(maxBytes: number, upTo: Index): void {
    while (this.#bytes > maxBytes && this.#dropFirst(upTo));
    this.#compact();
  }

  /** Forgets the entries up to `index`. */
  dropThrough(index: Index): void {
    while (this.#dropFirst(index));
    this.#firstIndex = Math.max(this.#firstIndex, Math.min(index + 1, this.#nextIndex));
    this.#compact();
  }

  /** @returns false if there is no batch that ends at or before `upTo`. */
  #dropFirst(upTo: Index): boolean {
    const first = this.#batches[this.#head];
    if (first === undefined || first.firstIndex + first.entries.length - 1 > upTo) return false;
    this.#bytes -= memoryOf(first);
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

  /** Forgets everything; the next entry pushed has `nextIndex`. */
  reset(nextIndex: Index): void {
    this.#batches = [];
    this.#head = 0;
    this.#smallCount = 0;
    this.#bytes = 0;
    this.#firstIndex = nextIndex;
    this.#nextIndex = nextIndex;
  }

  /** Where the batch is that holds `index`, which must be cached. */
  #find(index: Index): number {
    let high = this.#batches.length - 1;
    // The newest batch answers nearly every question.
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

const memoryOf = ({ entries, dataBytes }: Batch): number =>
  dataBytes + entries.length * entryMemoryBytes;

/** Of the first `count` entries. */
function dataBytesOf(entries: readonly Entry[], count: number): number {
  let bytes = 0;
  for (let position = 0; position < count; position++)
    bytes += (entries[position] as Entry).data.length;
  return bytes;
}
