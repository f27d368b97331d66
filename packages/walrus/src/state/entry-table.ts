import { maxRunEntries, recordHeaderBytes } from "../format/format.ts";

const startEntries = 16;

/**
 * The locations of the entries of one run: a 32-bit record offset and payload length each. For a
 * sealed segment they are also on disk, so they can be evicted from memory.
 */
export class EntryTable {
  readonly segment: number;
  /** The index of the first entry. */
  readonly first: number;
  count: number;
  /** Alternating offsets and lengths. Null while not in memory. */
  locations: Uint32Array | null;
  /** The offset of the run record that stores the locations. 0 until the segment is sealed. */
  readonly recordAt: number;

  constructor(
    segment: number,
    first: number,
    count = 0,
    locations: Uint32Array | null = new Uint32Array(startEntries * 2),
    recordAt = 0,
  ) {
    this.segment = segment;
    this.first = first;
    this.count = count;
    this.locations = locations;
    this.recordAt = recordAt;
  }

  /** The index after the last entry. */
  get next(): number {
    return this.first + this.count;
  }

  get isFull(): boolean {
    return this.count >= maxRunEntries;
  }

  push(offset: number, length: number): void {
    const at = this.count++ * 2;
    if (this.locations === null || at >= this.locations.length) this.#grow();
    const locations = this.locations;
    if (locations === null) return;
    locations[at] = offset;
    locations[at + 1] = length;
  }

  #grow(): void {
    // Each entry takes two elements, so `count * 4` doubles the capacity.
    const larger = new Uint32Array(
      Math.min(maxRunEntries * 2, Math.max(startEntries * 2, this.count * 4)),
    );
    if (this.locations !== null) larger.set(this.locations);
    this.locations = larger;
  }
}

/** The live part of a table: entries `[first, next)` of a topic, all in one segment. */
export interface Run {
  readonly table: EntryTable;
  first: number;
  next: number;
  /** The bytes of their records. */
  bytes: number;
  /**
   * Whether `bytes` is an estimate, because the run was shortened while its locations were not in
   * memory.
   */
  isEstimated: boolean;
}

/**
 * Sums the record sizes of entries `[first, next)`.
 * @param locations - the entry locations of `table`.
 */
export function recordBytes(
  table: EntryTable,
  locations: Uint32Array,
  first: number,
  next: number,
): number {
  let bytes = (next - first) * recordHeaderBytes;
  const end = (next - table.first) * 2;
  for (let at = (first - table.first) * 2 + 1; at < end; at += 2) bytes += locations[at] ?? 0;
  return bytes;
}
