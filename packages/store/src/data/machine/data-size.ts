import type { Write } from "../encoding/rows.js";
import type { EngineReader } from "../engine/engine.js";

// The data consists of the application's rows with their indexes and expiries, the inputs of its
// timers, jobs and dead letters, and its idempotency keys. The other system rows have limits of
// their own, or are bounded for each of those inputs.
const countedSystemRows = /^\$(index\/|(expiries|taskInputs|idempotency(Keys|Expiries))\0)/;

/** Ends the ID of a timer that uses the space reserved for its command. Other IDs are in hex. */
export const reservedIdSuffix = "r";
export const maxReservedInputBytes = 256;

const isCounted = (key: string): boolean =>
  key[0] !== "$" ||
  (countedSystemRows.test(key) &&
    !(key.startsWith("$taskInputs") && key.endsWith(`${reservedIdSuffix}\0`)));

/** Approximates a row's index entry. */
const rowOverheadBytes = 32;

/**
 * The growth of one command that is tolerated while space is short. Integers have a variable
 * length, so a counter or a revision in a row gains a byte now and then. It is less than any new
 * row.
 */
export const maxToleratedStepBytes = 16;

/** The total of those steps that one leader tolerates until there is space again. */
export const maxToleratedGrowthBytes: number = 64 * 1024;

/** Returns by how many bytes a write changes the size of the data in `reader`. */
export function measureGrowth(reader: EngineReader, write: Write): number {
  const { key } = write;
  if (!isCounted(key)) return 0;
  const previous = reader.peek === undefined ? reader.get(key) : reader.peek(key);
  return measureChange(write, previous?.length);
}

/** Like {@link measureGrowth}, for a write that replaces a value of the given length. */
export const measureChange = ({ key, value }: Write, previousLength: number | undefined): number =>
  isCounted(key) ? measure(key, value?.length) - measure(key, previousLength) : 0;

const measure = (key: string, length: number | undefined): number =>
  length === undefined ? 0 : rowOverheadBytes + key.length + length;
