import { asWalrusError, corruptionError } from "../errors.js";
import { viewOf } from "../format/bytes.js";
import { RecordType, recordHeaderBytes } from "../format/format.js";
import type { Hasher } from "../format/hasher.js";
import { recordIndex, recordLength, recordType, verifyRecord } from "../format/record-codec.js";
import { decodePlaces } from "../format/segment-footer.js";
import { readExactly } from "../recovery/read-exactly.js";
import type { EntryTable } from "../state/entry-table.js";
import type { SegmentFiles } from "./segment-files.js";

const bytesPerEntry = 8;
/** What a table takes besides: its objects and its place among the others. With one entry of each topic in a segment that is nearly all. */
const bytesPerTable = 300;

/** Where the entries of sealed segments are: read from the segments when somebody asks, and kept as far as there is room. */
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

  /** The bytes that the tables of sealed segments take now. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Takes tables that are in memory and, from now on, in a sealed segment too. */
  hold(tables: readonly EntryTable[]): void {
    for (const table of tables) {
      this.#held.add(table);
      this.#bytes += bytesOf(table);
    }
    this.#shrink();
  }

  /** The places of a table's entries; a promise only if they have to be read. The caller holds the segment. */
  places(table: EntryTable): Uint32Array | Promise<Uint32Array> {
    const { places } = table;
    if (places === null) return this.#load(table);
    if (table.recordAt > 0 && this.#held.delete(table)) this.#held.add(table);
    return places;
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
    const path = this.#files.path(segment);
    const bytes = new Uint8Array(recordHeaderBytes + count * bytesPerEntry);
    try {
      await readExactly(await this.#files.acquire(segment), bytes, recordAt, path);
    } catch (error) {
      throw asWalrusError(error, "read", path);
    } finally {
      this.#files.release(segment);
    }
    const view = viewOf(bytes);
    const isOurs =
      recordLength(view, 0) === count * bytesPerEntry &&
      verifyRecord(bytes, view, 0, recordAt, this.#seed(segment), this.#hasher) &&
      recordType(view, 0) === RecordType.run &&
      recordIndex(view, 0) === first;
    if (!isOurs)
      throw corruptionError(
        path,
        recordAt,
        `the index of entries ${first} to ${first + count - 1} of a topic is corrupt`,
        indexRemedy,
      );
    const places = decodePlaces(bytes.subarray(recordHeaderBytes));
    table.places = places;
    this.hold([table]);
    return places;
  }

  #shrink(): void {
    for (const table of this.#held) {
      if (this.#bytes <= this.#capacity) return;
      this.#held.delete(table);
      this.#bytes -= bytesOf(table);
      table.places = null;
    }
  }
}

const bytesOf = ({ count }: EntryTable): number => bytesPerTable + count * bytesPerEntry;

const indexRemedy = "Nothing was changed; close the log and repair it, which makes the index anew.";
