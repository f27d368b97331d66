import type { EngineReader } from "./engine.js";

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
