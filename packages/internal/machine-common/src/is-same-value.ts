import { isDeepStrictEqual, types } from "node:util";
import { getTemporalType, toTemporalText } from "@octopii/common";

/**
 * Compares the values of an application. `isDeepStrictEqual` alone would call any two Temporal
 * values of one class equal, because they have no properties.
 */
export function isSameValue(a: unknown, b: unknown): boolean {
  if (!isDeepStrictEqual(a, b)) return false;
  return a === b || !hasTemporal(a, []) || isDeepStrictEqual(reveal(a, []), reveal(b, []));
}

/** Returns `value` in a form that `structuredClone` accepts and `deepStrictEqual` can compare. */
export const revealTemporal = (value: unknown): unknown =>
  hasTemporal(value, []) ? reveal(value, []) : value;

const isParent = (value: unknown, ancestors: readonly object[]): value is object =>
  typeof value === "object" &&
  value !== null &&
  !ArrayBuffer.isView(value) &&
  !ancestors.includes(value);

function listChildren(parent: object): unknown[] {
  if (Array.isArray(parent)) return parent;
  return types.isMap(parent) || types.isSet(parent) ? [...parent] : Object.values(parent);
}

function hasTemporal(value: unknown, ancestors: object[]): boolean {
  if (!isParent(value, ancestors)) return false;
  if (getTemporalType(value) !== undefined) return true;
  ancestors.push(value);
  const isFound = listChildren(value).some((child) => hasTemporal(child, ancestors));
  ancestors.pop();
  return isFound;
}

/** Returns a copy in which each Temporal value is an object with its text. */
function reveal(value: unknown, ancestors: readonly object[]): unknown {
  if (!isParent(value, ancestors)) return value;
  const temporal = toTemporalText(value);
  if (temporal !== undefined) return { type: temporal.type, text: temporal.text };
  const revealChild = (child: unknown): unknown => reveal(child, [...ancestors, value]);
  if (Array.isArray(value)) return value.map(revealChild);
  if (types.isMap(value) || types.isSet(value)) return new Set([...value].map(revealChild));
  if (types.isDate(value)) return value;
  return Object.fromEntries(Object.entries(value).map(([key, child]) => [key, revealChild(child)]));
}
