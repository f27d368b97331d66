import { setImmediate } from "node:timers/promises";
import { objectOrEmpty, trackFileOperation } from "@octopii/common";
import type { EngineReader } from "@octopii/store";
import { type Database, open, type RootDatabase } from "lmdb";
import { decodeRow, encodeRow, validateKey } from "../stored-row.ts";
import { checkReadBuffer, markReadBuffer } from "./read-buffer.ts";

type Rows = Database<Uint8Array, string>;

/** With 4 KiB, a split would leave a page with only two rows of 1,000 bytes. */
const pageBytes = 8_192;

/** Stores byte strings as they are, after one byte, because LMDB has no empty key. */
const keyEncoder = {
  writeKey(key: string | Uint8Array, target: Buffer, start: number): number {
    target[start] = 1;
    // The library replaces an empty start of a range with bytes of its own.
    if (typeof key !== "string") return start + 1;
    for (let at = 0; at < key.length; at++) target[start + 1 + at] = key.charCodeAt(at);
    return start + 1 + key.length;
  },
  readKey: (source: Buffer, start: number, end: number): string =>
    source.toString("latin1", start + 1, end),
};

/**
 * The library's binary encoding allocates an ArrayBuffer for each row, which doubles a read's time.
 */
const valueEncoder = {
  encode: (value: Uint8Array): Uint8Array => value,
  /** `source` is a reused buffer, whose `length` the library overrides. */
  decode(source: Uint8Array): Uint8Array {
    checkReadBuffer(source);
    const copy = Buffer.allocUnsafe(source.length);
    copy.set(new Uint8Array(source.buffer, source.byteOffset, source.length));
    markReadBuffer(source);
    return copy;
  },
};

/** An LMDB environment with two databases: `rows`, and `meta` for the checkpoint. */
export class RowFile {
  /** The checkpoint at the time of opening. */
  readonly checkpoint: Uint8Array | null;
  /** Reads the latest commit. */
  readonly reader: EngineReader;
  readonly #root: RootDatabase;
  readonly #meta: Rows;
  readonly #rows: Rows;

  /** @param onDamage - Called before a read throws. */
  constructor(directory: string, onDamage: () => void) {
    markReadBuffer();
    // Without `overlappingSync`, a commit resolves after its fsync.
    const options = { noSubdir: false, overlappingSync: false, eventTurnBatching: false };
    this.#root = open({
      path: directory,
      ...options,
      pageSize: pageBytes,
      ...{ permissionsMode: 0o600 },
    });
    const openDatabase = (name: string): Rows =>
      this.#root.openDB({ name, ...{ encoder: valueEncoder, keyEncoder } });
    try {
      this.#meta = openDatabase("meta");
      this.checkpoint = createReader(this.#meta, onDamage).get("checkpoint") ?? null;
      this.#rows = openDatabase("rows");
      this.reader = createReader(this.#rows, onDamage);
    } catch (error) {
      void this.#root.close();
      throw error;
    }
  }

  /** @throws if a row is damaged. A damaged page may end the process instead. */
  async checkRows(): Promise<void> {
    let rows = 0;
    let bytes = 0;
    // Keys are byte strings, so all of them sort before this end.
    const end = "\u0100";
    for (const [, value] of this.reader.range("", end, false)) {
      bytes += value.length;
      if (++rows < maxGroupRows && bytes < maxGroupBytes) continue;
      rows = bytes = 0;
      await setImmediate();
    }
  }

  /** Writes rows and a checkpoint in one durable transaction. Null deletes a row. */
  commit(writes: Iterable<[string, Uint8Array | null]>, checkpoint: Uint8Array): Promise<void> {
    return this.#transact(() => {
      // If a write throws, LMDB still commits the earlier ones. They must match no checkpoint.
      void this.#meta.remove("checkpoint");
      for (const [key, value] of writes)
        void (value === null ? this.#rows.remove(key) : put(this.#rows, key, value));
      void put(this.#meta, "checkpoint", checkpoint);
    });
  }

  /** Adds the rows of a new file. LMDB commits one group of them while the next is read. */
  async fill(batches: AsyncIterable<[string, Uint8Array][]>): Promise<void> {
    let committing = Promise.resolve();
    try {
      for await (const group of groupRows(batches)) {
        await committing;
        committing = this.#transact(() => {
          // Appending fills each page, whereas a split would leave it half empty.
          for (const [key, value] of group)
            void this.#rows.put(key, encodeRow(key, value), { append: true } as never);
        });
        // The next group or the end reports a failure.
        committing.catch(() => undefined);
      }
    } finally {
      await committing;
    }
  }

  close(): Promise<void> {
    return trackFileOperation(async () => this.#root.close());
  }

  /** Queues the writes for LMDB's own thread, which commits them together. */
  async #transact(write: () => void): Promise<void> {
    try {
      await trackFileOperation(async () => this.#root.batch(write));
    } catch (error) {
      // The library reports the cause through a second promise.
      await (error as { commitError?: Promise<never> }).commitError;
      throw error;
    }
    this.#root.resetReadTxn();
  }
}

const put = (rows: Rows, key: string, value: Uint8Array): Promise<boolean> =>
  rows.put(key, encodeRow(key, value));

/** The size of one transaction of a restore, which blocks the event loop while it is queued. */
const maxGroupRows = 2_048;
const maxGroupBytes = 8 * 1024 * 1024;

async function* groupRows(
  batches: AsyncIterable<[string, Uint8Array][]>,
): AsyncGenerator<[string, Uint8Array][], void, void> {
  const group: [string, Uint8Array][] = [];
  let bytes = 0;
  for await (const batch of batches)
    for (const row of batch) {
      bytes += row[1].length;
      if (group.push(row) < maxGroupRows && bytes < maxGroupBytes) continue;
      yield group.splice(0);
      bytes = 0;
    }
  if (group.length > 0) yield group;
}

function createReader(rows: Rows, onDamage: () => void): EngineReader {
  /**
   * A damaged key misleads a search, which then misses rows without any error. The search has not
   * been misled if it ends between two intact keys that lie on either side of `key`.
   */
  const validateSearch = (key: string, reverse: boolean): void => {
    for (const row of scan(rows, key, reverse)) if (row.key !== key) return;
  };
  const read = (key: string, isMissChecked: boolean): Uint8Array | undefined => {
    try {
      const stored = rows.get(key);
      if (stored !== undefined) return decodeRow(key, stored);
      if (isMissChecked) for (const reverse of [false, true]) validateSearch(key, reverse);
      return undefined;
    } catch (error) {
      onDamage();
      throw error;
    }
  };
  return {
    get: (key) => read(key, true),
    peek: (key) => read(key, false),
    *range(from, to, reverse) {
      try {
        if (from >= to) return;
        const start = reverse ? to : from;
        if (start !== "") validateSearch(start, !reverse);
        for (const { key, value } of scan(rows, start, reverse)) {
          if (key >= from && key < to) yield [key, decodeRow(key, value)];
          else if (key !== start) return;
        }
      } catch (error) {
        onDamage();
        throw error;
      }
    },
  };
}

/** Yields the stored rows from `start` on. Throws if a key is damaged, or if the rows end early. */
function* scan(
  rows: Rows,
  start: string,
  reverse: boolean,
): Generator<{ key: string; value: Uint8Array }, void, void> {
  const precedes = (a: string, b: string): boolean => (reverse ? a > b : a < b);
  let last: string | undefined;
  for (const row of rows.getRange({ start, reverse })) {
    validateKey(row.key, row.value);
    if (precedes(row.key, last ?? start)) throw new Error("the keys are out of order");
    last = row.key;
    yield row;
  }
  // The library also ends a range at a damaged page that looks like an empty key.
  // An undefined start selects the very first or last row, whereas the default start is a search.
  for (const edge of rows.getRange({ start: undefined as never, reverse: !reverse })) {
    validateKey(edge.key, edge.value);
    if (last === undefined ? precedes(edge.key, start) : edge.key === last) return;
    throw new Error("a range ends before the last row");
  }
  const { entryCount } = objectOrEmpty(rows.getStats());
  if (typeof entryCount === "number" && entryCount > 0)
    throw new Error("the last row cannot be read");
}
