import { toDataView } from "@octopii/common";
import { corruptionError } from "../errors.ts";
import { RecordType, recordHeaderBytes } from "../format/format.ts";
import type { Hasher } from "../format/hasher.ts";
import { recordIndex, recordLength, recordType, verifyRecord } from "../format/record-codec.ts";
import { decodeLocations } from "../format/segment-footer.ts";
import type { EntryTable } from "../state/entry-table.ts";
import type { SegmentFiles } from "./segment-files.ts";

/** A location is a u32 record offset and a u32 payload length. */
const bytesPerEntry = 8;
/** The fixed memory cost of a table. It dominates when a segment has one entry per topic. */
const bytesPerTable = 300;

/** An LRU cache of the entry locations of sealed segments, which are read on demand. */
export class IndexCache {
  readonly #files: SegmentFiles;
  readonly #hasher: Hasher;
  readonly #seed: (segment: number) => bigint;
  readonly #capacity: number;
  /** Least recently used first. */
  readonly #held = new Set<EntryTable>();
  readonly #loading = new Map<EntryTable, Promise<Uint32Array>>();
  #bytes = 0;

  /** @param capacity - in bytes. */
  constructor(
    files: SegmentFiles,
    hasher: Hasher,
    seed: (segment: number) => bigint,
    capacity: number,
  ) {
    this.#files = files;
    this.#hasher = hasher;
    this.#seed = seed;
    this.#capacity = capacity;
  }

  /** The memory used by the cached tables. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Adds tables that are already in memory and are now also stored in a sealed segment. */
  hold(tables: readonly EntryTable[]): void {
    for (const table of tables) {
      this.#held.add(table);
      this.#bytes += getTableBytes(table);
    }
    this.#shrink();
  }

  /**
   * Returns a table's entry locations, as a promise only on a cache miss. A miss reads the
   * segment's file, which the reclaimer may delete once no entry is live. A caller that awaits
   * anything between finding the table and this call must prevent that with `SegmentFiles.hold`.
   */
  locations(table: EntryTable): Uint32Array | Promise<Uint32Array> {
    const { locations } = table;
    if (locations === null) return this.#load(table);
    // Mark the table as most recently used. `recordAt` is 0 until its segment is sealed. Such a
    // table is never in `#held`, so the first test only saves a lookup.
    if (table.recordAt > 0 && this.#held.delete(table)) this.#held.add(table);
    return locations;
  }

  #load(table: EntryTable): Promise<Uint32Array> {
    const known = this.#loading.get(table);
    if (known !== undefined) return known;
    const loading = this.#read(table).finally(() => this.#loading.delete(table));
    this.#loading.set(table, loading);
    return loading;
  }

  async #read(table: EntryTable): Promise<Uint32Array> {
    const { segment, recordAt, first, count } = table;
    const length = recordHeaderBytes + count * bytesPerEntry;
    const bytes = await this.#files.read(segment, recordAt, length);
    const view = toDataView(bytes);
    const isOurs =
      recordLength(view, 0) === count * bytesPerEntry &&
      verifyRecord(bytes, view, 0, recordAt, this.#seed(segment), this.#hasher) &&
      recordType(view, 0) === RecordType.run &&
      recordIndex(view, 0) === first;
    if (!isOurs)
      throw corruptionError(
        this.#files.path(segment),
        recordAt,
        `the index of entries ${first} to ${first + count - 1} of a topic is corrupt`,
        indexRemedy,
      );
    const locations = decodeLocations(bytes.subarray(recordHeaderBytes));
    table.locations = locations;
    this.hold([table]);
    return locations;
  }

  #shrink(): void {
    for (const table of this.#held) {
      if (this.#bytes <= this.#capacity) return;
      this.#held.delete(table);
      this.#bytes -= getTableBytes(table);
      table.locations = null;
    }
  }
}

const getTableBytes = ({ count }: EntryTable): number => bytesPerTable + count * bytesPerEntry;

const indexRemedy = "Nothing was changed. Close the log and repair it to rebuild the index.";
