import type { coordinationStore, KeyValueEntry } from "@octopii/coordination";
import type { Store } from "@octopii/store";

/**
 * A client for the store that `octopii node` runs. Pass it to `createCoordinator` of
 * `@octopii/coordination`.
 */
export type CoordinationClient = Store<typeof coordinationStore>;

/** Returns the bytes of a value. Other clients may have stored a string. */
export function toBytes({ value }: KeyValueEntry): Buffer {
  return typeof value === "string"
    ? Buffer.from(value)
    : Buffer.from(value.buffer, value.byteOffset, value.length);
}
