// The package's main entry has only a CommonJS default export, which loaders treat differently.
import { BTreeEx } from "sorted-btree/extended/index.js";

/** Writes that LMDB cannot read yet, in key order. Null marks a deleted row. */
export type WriteBuffer = BTreeEx<string, Uint8Array | null>;

const compare = (a: string, b: string): number => (a < b ? -1 : a === b ? 0 : 1);

export const createWriteBuffer = (): WriteBuffer => new BTreeEx(undefined, compare);

/** Returns the `rows` of the range `from <= key < to`, with the writes in `buffer` applied. */
export function overlay(
  buffer: WriteBuffer,
  rows: Iterable<[string, Uint8Array]>,
  from: string,
  to: string,
  reverse: boolean,
): Iterable<[string, Uint8Array]> {
  const [firstKey = to] = buffer.getPairOrNextHigher(from) ?? [];
  return firstKey < to ? merge(rows, scan(buffer, from, to, reverse), reverse) : rows;
}

function* merge(
  rows: Iterable<[string, Uint8Array]>,
  writes: ReturnType<typeof scan>,
  reverse: boolean,
): Generator<[string, Uint8Array], void, void> {
  let write = writes.next().value;
  for (const row of rows) {
    const key = row[0];
    let isReplaced = false;
    while (write !== undefined && (reverse ? write[0] >= key : write[0] <= key)) {
      isReplaced = write[0] === key;
      if (write[1] !== null) yield [write[0], write[1]];
      write = writes.next().value;
    }
    if (!isReplaced) yield row;
  }
  for (; write !== undefined; write = writes.next().value)
    if (write[1] !== null) yield [write[0], write[1]];
}

function* scan(
  buffer: WriteBuffer,
  from: string,
  to: string,
  reverse: boolean,
): Generator<[string, Uint8Array | null], undefined, void> {
  for (const pair of reverse ? buffer.entriesReversed(to, undefined, true) : buffer.entries(from)) {
    if (pair[0] < from || pair[0] >= to) return;
    yield pair;
  }
}
