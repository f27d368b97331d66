import { parseTemporal, type TemporalText } from "@octopii/common";

/**
 * Returns what a handler sees of a stored Temporal value. It is frozen, because a property that a
 * handler added would not reach the state, and queries share the result.
 * @throws {RangeError} if this process does not know the value's time zone.
 */
export const openTemporal = (stored: TemporalText): object => Object.freeze(parseTemporal(stored));
