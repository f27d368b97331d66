import { maxRunEntries, recordHeaderBytes } from "../format/format.js";

const startEntries = 16;

/**
 * Where the entries of one run are: two 32-bit numbers each, the offset of its record and the length of its payload. Of a sealed segment
 * it need not be in memory, since the segment has it too.
 */
export class EntryTable {
  readonly segment: number;
  /** The index of the first entry. */
  readonly first: number;
  count: number;
  /** Offset and length in turn; null while only the segment has them. */
  places: Uint32Array | null;
  /** The offset of the record that has them, once the segment is sealed; before that 0. */
  recordAt = 0;

  constructor(
    segment: number,
    first: number,
    count = 0,
    places: Uint32Array | null = new Uint32Array(startEntries * 2),
  ) {
    this.segment = segment;
    this.first = first;
    this.count = count;
    this.places = places;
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
    if (this.places === null || at >= this.places.length) this.#grow();
    const places = this.places;
    if (places === null) return;
    places[at] = offset;
    places[at + 1] = length;
  }

  #grow(): void {
    const larger = new Uint32Array(
      Math.min(maxRunEntries * 2, Math.max(startEntries * 2, this.count * 4)),
    );
    if (this.places !== null) larger.set(this.places);
    this.places = larger;
  }
}

/** A part of a table that is live: the entries `[first, next)` of a topic, all in one segment. */
export interface Run {
  readonly table: EntryTable;
  first: number;
  next: number;
  /** The bytes of their records. */
  bytes: number;
  /** Whether `bytes` is an estimate: the run was cut while only its segment had the lengths. */
  isEstimated: boolean;
}

/** The bytes of the records of entries `[first, next)`. @param places - those of the table's entries. */
export function recordBytes(
  table: EntryTable,
  places: Uint32Array,
  first: number,
  next: number,
): number {
  let bytes = (next - first) * recordHeaderBytes;
  const end = (next - table.first) * 2;
  for (let at = (first - table.first) * 2 + 1; at < end; at += 2) bytes += places[at] ?? 0;
  return bytes;
}
