import { getTemporalType, TemporalText } from "@octopii/common";

/**
 * Whether `value` is or contains a Temporal value or a `Float16Array`, the types that cluster
 * version 3 added. Call it only on a value that has been encoded, which excludes cycles.
 */
export function containsTemporal(value: unknown): boolean {
  if (typeof value !== "object" || value === null) return false;
  const tag: unknown = Reflect.get(value, Symbol.toStringTag);
  if (ArrayBuffer.isView(value)) return tag === "Float16Array";
  if (value instanceof TemporalText || getTemporalType(value) !== undefined) return true;
  const isCollection = tag === "Map" || tag === "Set";
  const parts = isCollection ? [...(value as Iterable<unknown>)] : Object.values(value);
  return parts.some(containsTemporal);
}
