import { getTableName } from "../../data/encoding/keys.js";
import { countRows } from "../../data/engine/count-rows.js";
import type { EngineReader } from "../../data/engine/engine.js";

type Range = [from: string, to: string];

/**
 * With more ranges than this, those of each table are merged into one. That causes needless reruns,
 * but bounds the memory.
 */
const maxRanges = 256;

/** Passes reads on, and records the keys whose change could alter their results. */
export class ReadSet implements EngineReader {
  readonly #rows: EngineReader;
  readonly #ranges: Range[] = [];

  constructor(rows: EngineReader) {
    this.#rows = rows;
  }

  /** The ranges `from <= key < to`. They include the keys that were absent. */
  get ranges(): Range[] {
    if (this.#ranges.length <= maxRanges) return this.#ranges;
    const byTable = new Map<string, Range>();
    for (const [from, to] of this.#ranges) {
      const table = getTableName(from);
      let [first, end] = byTable.get(table) ?? [from, to];
      if (from < first) first = from;
      if (to > end) end = to;
      byTable.set(table, [first, end]);
    }
    return [...byTable.values()];
  }

  get(key: string, borrow?: boolean): Uint8Array | undefined {
    this.#ranges.push([key, `${key}\0`]);
    return this.#rows.get(key, borrow);
  }

  count(from: string, to: string, limit: number): number {
    this.#ranges.push([from, to]);
    return countRows(this.#rows, from, to, limit);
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
      this.#ranges.push(
        last === undefined ? [from, to] : reverse ? [last, to] : [from, `${last}\0`],
      );
    }
  }
}
