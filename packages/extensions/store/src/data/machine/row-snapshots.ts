import { endOfKeys, getPrefixRange, getTableName } from "../encoding/keys.ts";
import { type Engine, peekRow } from "../engine/engine.ts";

export type Row = [string, Uint8Array];

// A snapshot reads the live rows in key order. Before a write changes a row that it has not
// reached, the row's old value is saved in the engine, under a key after all rows. The snapshot
// deletes each saved row when it passes it. A view of the engine would instead keep every page that
// a write touches until the snapshot ends, which can double the memory or the file.

/** A saved row's key is `endOfKeys`, the snapshot's ID in base 36, and the row's key. */
const idChars = 8;
const endOfSaved = `${endOfKeys}\xff`;
/** Saved for a row that did not exist. No row has an empty value. */
const absent = new Uint8Array(0);
const maxLeftoversPerStep = 3_000;

/** The position of one open snapshot. */
export interface Cursor {
  /** The start of the keys of its saved rows. */
  readonly prefix: string;
  /** The first key that it has not read. */
  from: string;
  savedRows: number;
  /**
   * For each table that has been written, the first key after its rows in the snapshot. Later keys
   * are neither saved nor read, or the snapshot would have to catch up with a growing table.
   */
  readonly tableEnds: Map<string, string>;
}

/** Keeps the open snapshots of an engine unchanged while its rows are written. */
export class RowSnapshots {
  readonly #engine: Engine;
  /** Oldest first. */
  #cursors: Cursor[] = [];
  #nextId = 0;
  /**
   * Where the search continues for the saved rows that a snapshot has left after an early release
   * or a crash; null if there are none. An engine may scan its pending deletions, so starting over
   * would make each step slower.
   */
  #leftoversFrom: string | null = null;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  open(): Cursor {
    const [last] =
      this.#leftoversFrom !== null ? this.#engine.range(endOfKeys, endOfSaved, true, true) : [];
    const lastId = last ? Number.parseInt(last[0].slice(1, 1 + idChars), 36) : -1;
    const id = Math.max(this.#nextId, lastId + 1);
    this.#nextId = id + 1;
    const prefix = endOfKeys + id.toString(36).padStart(idChars, "0");
    const cursor = { prefix, from: "", savedRows: 0, tableEnds: new Map() };
    this.#cursors.push(cursor);
    return cursor;
  }

  isOpen(cursor: Cursor): boolean {
    return this.#cursors.includes(cursor);
  }

  get isEmpty(): boolean {
    return this.#cursors.length === 0;
  }

  release(cursor: Cursor): void {
    this.#cursors = this.#cursors.filter((one) => one !== cursor);
    if (cursor.savedRows > 0) this.#leftoversFrom ??= endOfKeys;
  }

  /** Ends all snapshots, because the engine has been opened, or its rows are being replaced. */
  reset(): void {
    this.#cursors = [];
    this.#leftoversFrom = endOfKeys;
  }

  /** Call it before a row is written. `previous` may be the engine's own memory. */
  save(key: string, previous: Uint8Array | undefined): void {
    let value: Uint8Array | undefined;
    for (const cursor of this.#cursors) {
      if (key < cursor.from || key >= this.#getTableEnd(cursor, getTableName(key))) continue;
      value ??= previous === undefined ? absent : new Uint8Array(previous);
      const savedKey = cursor.prefix + key;
      if (peekRow(this.#engine, savedKey) !== undefined) continue;
      this.#engine.put(savedKey, value);
      cursor.savedRows++;
    }
  }

  /**
   * Advances by about `maxBytes`, and returns the rows that it passes as they were at `open`. That
   * may be none of them. Returns null at the end.
   */
  read(cursor: Cursor, maxBytes: number): Row[] | null {
    const { prefix, from } = cursor;
    if (from === endOfKeys) return null;
    const live = this.#take(from, endOfKeys, maxBytes, cursor.tableEnds);
    cursor.from = live.end;
    if (cursor.savedRows === 0) return live.rows;
    const saved = this.#take(prefix + from, prefix + live.end, maxBytes);
    cursor.from = saved.end.slice(prefix.length);
    const rows = new Map(live.rows.filter(([key]) => key < cursor.from));
    for (const [savedKey, value] of saved.rows) {
      rows.set(savedKey.slice(prefix.length), value);
      this.#engine.delete(savedKey);
      cursor.savedRows--;
    }
    return [...rows].filter(([, value]) => value.length > 0).sort(([a], [b]) => (a < b ? -1 : 1));
  }

  /** Deletes some of the saved rows that belong to no open snapshot. */
  deleteLeftovers(): void {
    if (this.#leftoversFrom === null) return;
    const keys: string[] = [];
    const to = this.#cursors[0]?.prefix ?? endOfSaved;
    for (const [key] of this.#engine.range(this.#leftoversFrom, to, false, true))
      if (keys.push(key) === maxLeftoversPerStep) break;
    for (const key of keys) this.#engine.delete(key);
    if (keys.length === maxLeftoversPerStep) this.#leftoversFrom = keys.at(-1) as string;
    else this.#leftoversFrom = this.isEmpty ? null : to;
  }

  /** The first call for a table precedes every write to the part that is still to be read. */
  #getTableEnd({ tableEnds }: Cursor, table: string): string {
    let end = tableEnds.get(table);
    if (end === undefined) {
      const [from, to] = getPrefixRange(table);
      const [last] = this.#engine.range(from, to, true, true);
      end = last === undefined ? from : `${last[0]}\0`;
      tableEnds.set(table, end);
    }
    return end;
  }

  /** Reads about `maxBytes` of a range. `end` is the end of the part that they cover. */
  #take(
    from: string,
    to: string,
    maxBytes: number,
    tableEnds?: Cursor["tableEnds"],
  ): { rows: Row[]; end: string } {
    const rows: Row[] = [];
    let bytes = 0;
    for (const row of this.#engine.range(from, to, false)) {
      const table = tableEnds?.size ? getTableName(row[0]) : "";
      if (row[0] >= (tableEnds?.get(table) ?? to)) return { rows, end: getPrefixRange(table)[1] };
      if (bytes >= maxBytes) return { rows, end: row[0] };
      rows.push(row);
      bytes += row[0].length + row[1].length;
    }
    return { rows, end: to };
  }
}
