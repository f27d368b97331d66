import { type Engine, peekRow } from "../data/engine/engine.ts";
import { memoryEngine } from "../data/engine/memory-engine.ts";
import { toPointer, toRowKey } from "../data/tables/index-entries.ts";

/** Enough for about three million short entries. */
const maxBytes = 128 * 1024 * 1024;

/**
 * Remembers which row has each entry of unique indexes that are not built yet, so that a check can
 * find duplicates without writing. Beyond its limit it remembers no more entries, and leaves their
 * duplicates to the build.
 *
 * The entries are in the pages of a memory engine. With a million of them in Maps, growing those
 * and collecting their strings each blocked the event loop for over 100 ms.
 */
export class EntryOwners {
  readonly #engines = new Map<string, Engine>();
  #bytes = 0;

  /** Returns the key of the row that has an entry. */
  get(table: string, index: string, entryKey: string): string | undefined {
    const pointer = peekRow(this.#getEngine(table, index), entryKey);
    return pointer && toRowKey(table, pointer);
  }

  set(table: string, index: string, entryKey: string, rowKey: string): void {
    if (this.#bytes >= maxBytes) return;
    const pointer = toPointer(table, rowKey);
    this.#getEngine(table, index).put(entryKey, Buffer.from(pointer, "latin1"));
    this.#bytes += entryKey.length + pointer.length;
  }

  #getEngine(table: string, index: string): Engine {
    return this.#engines.getOrInsertComputed(`${table}\0${index}`, memoryEngine);
  }
}
