import { asBuffer, measureRow, readRow, type Write, writeRow } from "../encoding/rows.ts";

/** The writes of one transaction, in order. A key may occur more than once. */
export interface EntryTransaction {
  /** The store's revision after the transaction. Writes to system tables do not advance it. */
  readonly revision: number;
  readonly writes: readonly Write[];
}

/**
 * Totals of the `$requests` table, which records the results of batches to deduplicate retries.
 * `bytes` is the size of all records. Records with a time before `keptFrom` may have been deleted.
 */
export type RequestSummary = readonly [bytes: number, keptFrom: number];

/** One log entry: the writes of the transactions that a leader ran in one turn. */
export interface StoreEntry {
  /** Never repeats. At most 64 ASCII characters. */
  readonly id: string;
  /**
   * The ID of the previous entry, whose resulting state the transactions read. The state machine
   * discards this entry unless that one was the last to be applied (the predecessor check).
   */
  readonly predecessor: string;
  readonly time: number;
  /** The totals of the deduplication records once this entry is applied. */
  readonly requests: RequestSummary;
  readonly transactions: readonly EntryTransaction[];
}

// The format: version (u8), id and predecessor (u8 length, text), time and request summary (3 f64),
// and for each transaction its revision (f64), its number of rows (u32) and the rows.
const formatVersion = 1;
export const maxEntryHeaderBytes: number = 1 + 2 * 65 + 3 * 8;
export const transactionHeaderBytes = 12;

/** Returns how many bytes of rows one transaction may write. */
export const getMaxWriteBytes = (maxEntryBytes: number): number =>
  maxEntryBytes - maxEntryHeaderBytes - transactionHeaderBytes;

/** Whether an entry writes one of the given row keys, which must belong to system tables. */
export function writesAny({ transactions }: StoreEntry, keys: readonly string[]): boolean {
  for (const { writes } of transactions)
    for (const { key } of writes) if (key[0] === "$" && keys.includes(key)) return true;
  return false;
}

export function encodeEntry(entry: StoreEntry): Uint8Array {
  const { id, predecessor, time, requests, transactions } = entry;
  let size = 27 + id.length + predecessor.length;
  for (const { writes } of transactions) {
    size += transactionHeaderBytes;
    for (const write of writes) size += measureRow(write);
  }
  const buffer = Buffer.allocUnsafe(size);
  let at = buffer.writeUInt8(formatVersion);
  for (const text of [id, predecessor]) {
    at = buffer.writeUInt8(text.length, at);
    at += buffer.write(text, at, "latin1");
  }
  for (const counter of [time, requests[0], requests[1]]) at = buffer.writeDoubleBE(counter, at);
  for (const { revision, writes } of transactions) {
    at = buffer.writeUInt32BE(writes.length, buffer.writeDoubleBE(revision, at));
    for (const write of writes) at = writeRow(buffer, at, write);
  }
  return new Uint8Array(buffer.buffer, buffer.byteOffset, size);
}

/**
 * Decodes an entry. Its values are views of `bytes`.
 * @throws {RangeError} if the entry is malformed.
 */
export function decodeEntry(bytes: Uint8Array): StoreEntry {
  const buffer = asBuffer(bytes);
  if (buffer[0] !== formatVersion) throw new RangeError("unknown format");
  let at = 1;
  const readId = (): string => {
    const length = buffer.readUInt8(at);
    if (length > 64) throw new RangeError("an id is too long");
    at += 1 + length;
    return buffer.toString("latin1", at - length, at);
  };
  const readCounter = (): number => {
    const value = buffer.readDoubleBE(at);
    at += 8;
    if (!Number.isSafeInteger(value) || value < 0 || Object.is(value, -0))
      throw new RangeError("a time, size or revision is invalid");
    return value;
  };
  const id = readId();
  const predecessor = readId();
  const time = readCounter();
  const requests = [readCounter(), readCounter()] as const;
  const transactions: EntryTransaction[] = [];
  while (at < buffer.length) {
    const revision = readCounter();
    const count = buffer.readUInt32BE(at);
    at += 4;
    const writes: Write[] = [];
    while (writes.length < count) {
      const write = readRow(buffer, at);
      at += measureRow(write);
      writes.push(write);
    }
    transactions.push({ revision, writes });
  }
  return { id, predecessor, time, requests, transactions };
}
