import { countRows, type EngineReader } from "../../data/engine/engine.ts";
import type { Catalog } from "../../data/machine/catalog.ts";

/** Passes reads on, and records the keys whose change could alter their results. */
export class ReadSet implements EngineReader {
  /** The single keys, including those that were absent. */
  readonly keys: Set<string> = new Set();
  /** The ranges `from <= key < to`. */
  readonly ranges: [from: string, to: string][] = [];
  /** The tables whose records in the catalog were read. */
  readonly tables: Set<string> = new Set();
  readonly #rows: EngineReader;

  constructor(rows: EngineReader) {
    this.#rows = rows;
  }

  /** Returns a copy of the catalog that records which tables are looked up. */
  observe(catalog: Catalog): Catalog {
    const tables = new Map(catalog.tables);
    tables.get = (name) => {
      this.tables.add(name);
      return catalog.tables.get(name);
    };
    return { ...catalog, tables };
  }

  get(key: string, borrow?: boolean): Uint8Array | undefined {
    this.keys.add(key);
    return this.#rows.get(key, borrow);
  }

  /** A count that reaches its limit depends only on the keys up to the last one that it counted. */
  count(from: string, to: string, limit: number): number {
    const count = countRows(this.#rows, from, to, limit);
    let left = limit;
    if (count < limit) this.ranges.push([from, to]);
    else for (const _row of this.range(from, to, false, true)) if (--left === 0) break;
    return count;
  }

  /** A scan that ends early depends only on the keys up to its last row. */
  *range(
    from: string,
    to: string,
    reverse: boolean,
    borrow?: boolean,
  ): Generator<[string, Uint8Array], void, void> {
    let last: string | undefined;
    try {
      for (const row of this.#rows.range(from, to, reverse, borrow)) {
        last = row[0];
        yield row;
      }
      last = undefined;
    } finally {
      this.ranges.push(
        last === undefined ? [from, to] : reverse ? [last, to] : [from, `${last}\0`],
      );
    }
  }
}
