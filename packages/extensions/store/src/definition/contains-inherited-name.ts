/** The keys that lead from any plain object to a built-in one. */
const inheritedName =
  /__(?:proto|define|lookup)|constructor|to(?:Locale)?String|valueOf|hasOwnProperty|isPrototypeOf|propertyIsEnumerable/i;
const maxNameBytes = 20;

/**
 * Whether a key or a string in `input` contains a name that plain objects inherit. A part of a
 * string counts, because a handler may split a path. So does any letter case, which a handler may
 * normalize, and a short byte array, because a `Buffer` used as a key becomes its text. The input
 * may have cycles and any depth.
 */
export function containsInheritedName(input: unknown): boolean {
  const pending = [input];
  const seen = new Set<object>();
  while (pending.length > 0) {
    const value = pending.pop();
    if (typeof value === "string" && inheritedName.test(value)) return true;
    if (typeof value !== "object" || value === null) continue;
    if (value instanceof Uint8Array && value.length <= maxNameBytes)
      pending.push(String.fromCharCode(...value));
    if (ArrayBuffer.isView(value) || seen.has(value)) continue;
    seen.add(value);
    if (Array.isArray(value) || value instanceof Set) for (const item of value) pending.push(item);
    else if (value instanceof Map) for (const [key, item] of value) pending.push(key, item);
    else for (const key of Object.keys(value)) pending.push(key, Reflect.get(value, key));
  }
  return false;
}
