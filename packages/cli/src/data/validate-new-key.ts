import type { Key } from "@octopii/store";
import type { DataReader } from "@octopii/store/admin";
import { CliError } from "../errors.js";
import { showValue } from "./json.js";

/**
 * Rejects a key that would add a row whose key has another type than the table's keys. Schemas
 * check only values, and an application that looks up "42" would not find a row stored under 42.
 * @param override - Says how to add the row anyway.
 * @throws {CliError} `INVALID_INPUT`.
 */
export async function validateNewKey(
  reader: DataReader,
  { table, key }: { readonly table: string; readonly key: Key },
  override: string,
  options: { readonly timeoutMs?: number } = {},
): Promise<void> {
  if ((await reader.get(table, key, options)) !== undefined) return;
  // Keys sort by type, so the first and the last show whether a table mixes types.
  const samples: Key[] = [];
  for (const reverse of [false, true])
    for (const row of (await reader.scan({ table, reverse, limit: 1 }, options)).rows)
      samples.push(row.key);
  const isKnownType = samples.some((sample) => hasSameType(sample, key));
  const other = isKnownType ? await findTwin(reader, table, key, options) : samples[0];
  if (other === undefined) return;
  const message = `The key ${showValue(key)} has another type than ${showValue(other)} in table ${table}. Write it in that form, or ${override}.`;
  throw new CliError("OCTOPII_CLI_INVALID_INPUT", message);
}

/** Tuples may differ in length, so only the parts that both have are compared. */
function hasSameType(a: Key, b: Key): boolean {
  if (typeof a !== "object" || typeof b !== "object") return typeof a === typeof b;
  return a.every((part, at) => at >= b.length || typeof part === typeof b[at]);
}

/** Returns the stored string that has the digits of a numeric key, or vice versa. */
async function findTwin(
  reader: DataReader,
  table: string,
  key: Key,
  options: { readonly timeoutMs?: number },
): Promise<Key | undefined> {
  const twin = typeof key === "number" ? String(key) : Number(key);
  if (typeof key === "object" || Number.isNaN(twin) || String(twin) !== String(key))
    return undefined;
  return (await reader.get(table, twin, options))?.key;
}
