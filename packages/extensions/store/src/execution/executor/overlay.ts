import { getPrefixRange, getTableName } from "../../data/encoding/keys.ts";
import type { Write } from "../../data/encoding/rows.ts";
import { readStructures, type Structures } from "../../data/encoding/structures.ts";
import { countRows, type EngineReader, peekRow } from "../../data/engine/engine.ts";
import { createTree, scanTree, type Tree } from "../../data/engine/tree.ts";
import { type Catalog, catalogKey, decodeCatalog } from "../../data/machine/catalog.ts";
import { timeOffsetKey } from "../../data/machine/store-machine.ts";
import type { RowSource } from "../../data/tables/row-access.ts";

/** Returns the source for rows that belong to no running node. It has their current catalog. */
export const toRowSource = (rows: EngineReader): RowSource => ({
  rows,
  catalog: decodeCatalog(rows.get(catalogKey)),
});

interface SortedWrites {
  readonly prefix: string;
  readonly tree: Tree<Write>;
  /** The number of writes that the tree has received since its last scan. */
  unscanned: number;
}

/** A tree is dropped after more writes without a scan than building a new one would visit. */
const minUnscannedWrites = 1_000;

/** The committed rows, with the leader's writes that have not been applied yet on top. */
export class Overlay implements EngineReader, RowSource {
  skippedRows = 0;
  readonly #engine: EngineReader;
  /** The latest write of each key. */
  readonly #writes = new Map<string, Write>();
  /**
   * The pending writes of a table in key order, for range scans. A table gets its tree on its first
   * scan, so that tables that are only accessed by key avoid the cost of sorting. One scan, such as
   * that of a backfill, must not slow down all later writes, so an unused tree is dropped again.
   */
  #sortedWrites: SortedWrites[] = [];

  readonly #source: RowSource;
  #pendingCatalog: { readonly write: Write; readonly catalog: Catalog } | undefined;

  constructor(source: RowSource) {
    this.#source = source;
    this.#engine = source.rows;
  }

  get rows(): EngineReader {
    return this;
  }

  get catalog(): Catalog {
    const write = this.#writes.get(catalogKey);
    if (write === undefined) return this.#source.catalog;
    if (this.#pendingCatalog?.write !== write)
      this.#pendingCatalog = { write, catalog: decodeCatalog(write.value) };
    return this.#pendingCatalog.catalog;
  }

  get timeOffsetMs(): number | undefined {
    return this.#writes.has(timeOffsetKey) ? undefined : this.#source.timeOffsetMs;
  }

  getStructures(table: string): Structures {
    // Each structure is a row of its own. Append those that pending writes have added.
    let structures = this.#source.getStructures?.(table) ?? readStructures(this.#engine, table);
    for (;;) {
      const pending = this.#writes.get(structures.nextKey)?.value;
      if (pending === undefined) return structures;
      structures = structures.append(pending);
    }
  }

  get(key: string, borrow?: boolean): Uint8Array | undefined {
    // With `borrow`, the engine may return its own memory, which is valid only until its next call.
    const write = this.#writes.get(key);
    return write === undefined ? this.#engine.get(key, borrow) : write.value;
  }

  peek(key: string): Uint8Array | undefined {
    // `peek` reads the value that a write replaces. It is a cheaper `get` with `borrow`, which may
    // return undefined instead of throwing if the stored key is corrupt.
    return this.#writes.has(key) ? this.get(key) : peekRow(this.#engine, key);
  }

  /** The range must lie within one table. */
  *range(from: string, to: string, reverse: boolean): Generator<[string, Uint8Array], void, void> {
    const writes = this.#scanWrites(from, to, reverse);
    let write = writes.next().value?.[1];
    for (const row of this.#engine.range(from, to, reverse)) {
      let isReplaced = false;
      while (write !== undefined && (reverse ? write.key >= row[0] : write.key <= row[0])) {
        isReplaced = write.key === row[0];
        if (write.value === undefined) this.skippedRows++;
        else yield [write.key, write.value];
        write = writes.next().value?.[1];
      }
      if (!isReplaced) yield row;
    }
    for (; write !== undefined; write = writes.next().value?.[1])
      if (write.value === undefined) this.skippedRows++;
      else yield [write.key, write.value];
  }

  /** The range must lie within one table. */
  count(from: string, to: string, limit: number): number {
    let change = 0;
    for (const [key, { value }] of this.#scanWrites(from, to, false))
      change += Number(value !== undefined) - Number(this.#engine.get(key, true) !== undefined);
    // Pending deletions lower the result, so count that many stored rows beyond the limit.
    const stored = countRows(this.#engine, from, to, limit + Math.max(0, -change));
    return Math.min(stored + change, limit);
  }

  /**
   * Adds a pending write. Returns the earlier pending write of the same key, if it replaces one.
   */
  add(write: Write): Write | undefined {
    const hidden = this.#writes.get(write.key);
    this.#writes.set(write.key, write);
    const sorted = this.#findSorted(write.key);
    sorted?.tree.set(write.key, write);
    if (sorted !== undefined && ++sorted.unscanned > minUnscannedWrites + this.#writes.size)
      this.#sortedWrites = this.#sortedWrites.filter((other) => other !== sorted);
    return hidden;
  }

  /** Removes a pending write, unless a later write of the same key has replaced it. */
  remove(write: Write): void {
    if (this.#writes.get(write.key) !== write) return;
    this.#writes.delete(write.key);
    this.#findSorted(write.key)?.tree.delete(write.key);
  }

  clear(): void {
    this.#writes.clear();
    for (const { tree } of this.#sortedWrites) tree.clear();
  }

  #scanWrites(from: string, to: string, reverse: boolean): Generator<[string, Write], void, void> {
    const sorted = this.#findSorted(from) ?? this.#sort(from);
    sorted.unscanned = 0;
    return scanTree(sorted.tree, from, to, reverse);
  }

  #findSorted(key: string): SortedWrites | undefined {
    for (const sorted of this.#sortedWrites) if (key.startsWith(sorted.prefix)) return sorted;
    return undefined;
  }

  #sort(rowKey: string): SortedWrites {
    const [prefix] = getPrefixRange(getTableName(rowKey));
    const tree = createTree<Write>();
    for (const [key, write] of this.#writes) if (key.startsWith(prefix)) tree.set(key, write);
    const sorted = { prefix, tree, unscanned: 0 };
    this.#sortedWrites.push(sorted);
    return sorted;
  }
}
