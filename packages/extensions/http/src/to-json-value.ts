/** A replacer for the values whose contents `JSON.stringify` would drop or refuse. */
export function toJsonValue(this: Record<string, unknown>, key: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  // `value` is the result of `toJSON()`, which would give a Buffer another shape than a Uint8Array.
  const original = this[key];
  if (original instanceof ArrayBuffer) return Array.from(new Uint8Array(original));
  const isList = original instanceof Set || original instanceof Map || ArrayBuffer.isView(original);
  return isList ? Array.from(original as Iterable<unknown>) : value;
}
