import type { Write } from "../encoding/rows.ts";
import { type EngineReader, peekRow } from "../engine/engine.ts";

// Defines the data size that the quota limits. It counts the application's rows with their index
// entries and expiries, the inputs of timers, jobs and dead letters, and idempotency keys. Other
// system rows are not counted: they have their own limits, or a bounded size per timer or job.
const countedSystemRows =
  /^\$(index\/|(expiries|extended|taskInputs|idempotency(Keys|Expiries))\0)/;

/**
 * Marks the ID of a `reserved` timer, whose input does not count toward the quota. Other IDs are
 * hexadecimal, so they never end with this letter.
 */
export const reservedIdSuffix = "r";
export const maxReservedInputBytes = 256;

const isCounted = (key: string): boolean =>
  key[0] !== "$" ||
  (countedSystemRows.test(key) &&
    !(key.startsWith("$taskInputs") && key.endsWith(`${reservedIdSuffix}\0`)));

/** Added for each row, as an estimate of the engine's own overhead. */
const rowOverheadBytes = 32;

/**
 * How much one command may still grow the data while the store is full. CBOR integers have a
 * variable length, so incrementing a counter sometimes adds a byte, and that should not fail. Any
 * new row exceeds this limit.
 */
export const maxToleratedStepBytes = 16;

/** The most that such small commands may add in total, per leader, while the store stays full. */
export const maxToleratedGrowthBytes: number = 64 * 1024;

/** Returns by how many bytes a write changes the size of the data in `reader`. */
export function measureGrowth(reader: EngineReader, write: Write): number {
  return isCounted(write.key) ? measureChange(write, peekRow(reader, write.key)?.length) : 0;
}

/** Like {@link measureGrowth}, for a write that replaces a value of the given length. */
export const measureChange = ({ key, value }: Write, previousLength: number | undefined): number =>
  isCounted(key) ? measure(key, value?.length) - measure(key, previousLength) : 0;

const measure = (key: string, length: number | undefined): number =>
  length === undefined ? 0 : rowOverheadBytes + key.length + length;
