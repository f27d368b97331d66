import { hashText } from "@octopii/common";
import { decodeValue, encodeValue } from "../../data/encoding/values.ts";
import type { EngineReader } from "../../data/engine/engine.ts";
import { visitEntries } from "./ref-entries.ts";

/** 2 MiB. With a million rows that have references, 6 % of the others seem to have one. */
const bitCount = 1 << 24;
/** Loading this many entries takes about a millisecond. */
const entriesPerStep = 512;

/**
 * A Bloom filter of the rows that have entries in `$refs`, in the leader's memory. To remove a
 * row's entries, a write must read and search the value that it replaces, which can cost a third as
 * much as the write itself. Most rows have no reference, and this filter spares them that read.
 *
 * It never omits a row that has an entry, as long as every entry that it does not load passes
 * through {@link add}. Its owner therefore replaces it when rows change in any other way.
 */
export class RowFilter {
  #bits: Uint8Array | undefined;
  /** Where loading continues. Null once it has ended. */
  #loadFrom: string | null = "";

  get isLoaded(): boolean {
    return this.#loadFrom === null;
  }

  /** Whether it has neither loaded nor been given an entry so far. */
  get isEmpty(): boolean {
    return this.#bits === undefined;
  }

  mayHave(rowKey: string): boolean {
    if (this.#loadFrom !== null) return true;
    const hash = hashText(0, rowKey) & (bitCount - 1);
    return ((this.#bits?.[hash >>> 3] ?? 0) & (1 << (hash & 7))) !== 0;
  }

  /** Adds the row of an entry, given that entry's value. */
  add(entryValue: Uint8Array): void {
    const hash = (decodeValue(entryValue) as number) & (bitCount - 1);
    this.#bits ??= new Uint8Array(bitCount / 8);
    (this.#bits[hash >>> 3] as number) |= 1 << (hash & 7);
  }

  /** Loads the next stored entries, unless it has them all. */
  loadMore(rows: EngineReader): void {
    if (this.#loadFrom === null) return;
    this.#loadFrom = visitEntries(rows, this.#loadFrom, entriesPerStep, (_, one) => this.add(one));
  }
}

/** Returns the value of each entry of a row. */
export const encodeEntryValue = (rowKey: string): Uint8Array => encodeValue(hashText(0, rowKey));
