import { types } from "node:util";
import { hashText, hashWord, isObject } from "@octopii/common";

const hashes = new WeakMap<object, number>();

/**
 * Hashes a frozen state, including the order of its keys. Successive states share their unchanged
 * objects, so remembering the hash of each object limits the work to the collections that changed.
 */
export function hashState(value: unknown): number {
  if (typeof value === "string") return hashText(0, value);
  // `String(-0)` is "0". That matches the log and the snapshots, which store -0 as 0.
  if (!isObject(value)) return hashText(typeof value === "bigint" ? 1 : 2, String(value));
  const known = hashes.get(value);
  if (known !== undefined) return known;
  let hash = hashText(0, Object.prototype.toString.call(value));
  if (Array.isArray(value) || types.isSet(value))
    for (const item of value) hash = hashWord(hash, hashState(item));
  else
    for (const [key, child] of types.isMap(value) ? value : Object.entries(value))
      hash = hashWord(hashWord(hash, hashState(key)), hashState(child));
  hashes.set(value, hash);
  return hash;
}
