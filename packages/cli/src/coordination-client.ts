import type { Comparison, coordinationStore, Entry } from "@octopii/coordination";
import type { CallOptions, Store } from "@octopii/store";

/**
 * A client for the store that `octopii node` runs. Pass it to `createCoordinator` of
 * `@octopii/coordination`.
 */
export type CoordinationClient = Store<typeof coordinationStore>;

/** What a write requires of the key's current entry. */
export type Condition = Pick<Comparison, "value" | "modRevision">;

/** A key to store. */
export interface Put {
  readonly key: string;
  readonly value: Uint8Array;
  readonly lease?: number | undefined;
  readonly condition?: Condition | undefined;
}

/** Stores a key. Returns null, and changes nothing, if the condition does not hold. */
export async function putKey(
  { commands }: CoordinationClient,
  { key, value, lease, condition }: Put,
  options: CallOptions,
): Promise<{ existed: boolean; revision: number } | null> {
  const put = { put: key, value, lease };
  if (condition === undefined) {
    const transaction = { success: [{ get: key }, put] };
    const { revision, results } = await commands.kvTransaction(transaction, options);
    return { existed: results[0] !== undefined, revision };
  }
  const transaction = { compare: [{ key, ...condition }], success: [put] };
  const { succeeded, revision } = await commands.kvTransaction(transaction, options);
  return succeeded ? { existed: condition.modRevision !== 0, revision } : null;
}

/** Returns the bytes of a value. Other clients may have stored a string. */
export function toBytes({ value }: Entry): Buffer {
  return typeof value === "string"
    ? Buffer.from(value)
    : Buffer.from(value.buffer, value.byteOffset, value.length);
}
