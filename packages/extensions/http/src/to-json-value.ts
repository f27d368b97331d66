/** Replaces the values whose contents `JSON.stringify` would drop or refuse. */
export function toJsonValue(_: string, value: unknown): unknown {
  if (typeof value === "bigint") return String(value);
  if (typeof value === "number" && !Number.isFinite(value)) return String(value);
  const isList = value instanceof Set || value instanceof Map || ArrayBuffer.isView(value);
  return isList ? Array.from(value as Iterable<unknown>) : value;
}
