import type { Write } from "../encoding/rows.js";
import type { EngineReader } from "../engine/engine.js";

// The data consists of the application's rows and the inputs of its timers, effects and dead
// letters. The other system rows expire by themselves, and deleting data would not shrink them.

/** Approximates a row's index entry. */
const rowOverheadBytes = 32;

/**
 * The growth that counts as keeping the data. Integers have a variable length, so a counter or a
 * revision in a row gains a byte now and then. It is less than any new row.
 */
export const maxIgnoredGrowthBytes = 16;

/** Returns by how many bytes a write changes the size of the data in `reader`. */
export function measureGrowth(reader: EngineReader, { key, value }: Write): number {
  if (key[0] === "$" && !key.startsWith("$taskInputs\0")) return 0;
  const length = reader.getLength === undefined ? reader.get(key)?.length : reader.getLength(key);
  return measure(key, value?.length) - measure(key, length);
}

const measure = (key: string, length: number | undefined): number =>
  length === undefined ? 0 : rowOverheadBytes + key.length + length;
