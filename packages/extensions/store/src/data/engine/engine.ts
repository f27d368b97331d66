import type { StatePersistence } from "@octopii/core";

/**
 * Reads one ordered keyspace. A key is a byte string: its code units are 0 to 255, so `<` is byte
 * order. It has at most 1,916 bytes. Callers do not modify the values.
 *
 * An engine that stores rows on disk must verify them, and throw instead of returning or omitting a
 * damaged one. The node then replaces all rows through `restore`.
 */
export interface EngineReader {
  /**
   * @param borrow - The caller needs the value only until its next call of any engine, or the next
   *   step of an iteration, so the engine may return its own memory instead of a copy.
   */
  get(key: string, borrow?: boolean): Uint8Array | undefined;
  /**
   * An optional, cheaper `get`. Every write calls it to read the value that it replaces. The result
   * may be the engine's own memory, as with `borrow`. Unlike `get`, it may return undefined instead
   * of throwing if the row's key is corrupt.
   */
  peek?(key: string): Uint8Array | undefined;
  /** Iterates lazily over `from <= key < to`. The caller does not write to the engine meanwhile. */
  range(
    from: string,
    to: string,
    reverse: boolean,
    borrow?: boolean,
  ): Iterable<[string, Uint8Array]>;
  /** A cheaper way to count the rows of a range, up to a positive `limit`. */
  count?(from: string, to: string, limit: number): number;
}

/** Stores the rows of one node. */
export interface Engine extends EngineReader {
  /** Reads see the write immediately. `value` is a view of a log entry: copy it to keep it. */
  put(key: string, value: Uint8Array): void;
  delete(key: string): void;
  /**
   * Replaces all rows. They arrive in ascending order. Free the old ones first, so that the node
   * needs no room for both: nothing reads or writes the engine until a restore has succeeded.
   */
  restore(rows: AsyncIterable<[string, Uint8Array][]>): Promise<void>;
  close(): Promise<void>;
  /**
   * Present if the engine keeps its rows on disk. `put` and `delete` then write to a buffer, which
   * `persist` commits. The rows can be read from `persistence.open()` until `persistence.close()`
   * or the engine's own `close()`. It must meet the conditions of `StatePersistence.concurrent`.
   */
  readonly persistence?: StatePersistence;
}

/**
 * Counts the rows with `from <= key < to`, up to a positive `limit`. Iterates over them if the
 * engine does not implement `count`.
 */
export function countRows(reader: EngineReader, from: string, to: string, limit: number): number {
  if (reader.count !== undefined) return reader.count(from, to, limit);
  let count = 0;
  for (const _row of reader.range(from, to, false, true)) if (++count === limit) break;
  return count;
}

/** Reads the value that a write replaces. See {@link EngineReader.peek}. */
export const peekRow = (reader: EngineReader, key: string): Uint8Array | undefined =>
  reader.peek === undefined ? reader.get(key) : reader.peek(key);

/** The input of a restore that empties an engine. */
export async function* noRows(): AsyncGenerator<never> {
  yield* [];
}

/** Reads all rows of a store in batches, in key order. Each call starts again. */
export type ReadRows = () => AsyncIterable<[string, Uint8Array][]>;
