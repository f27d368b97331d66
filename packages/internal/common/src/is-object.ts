/** An object whose properties have not been checked yet. */
type UnknownObject = Readonly<Record<PropertyKey, unknown>>;

/** Whether `value` is not a primitive. Arrays, functions and objects of another realm all count. */
export function isObject(value: unknown): value is UnknownObject {
  return (typeof value === "object" && value !== null) || typeof value === "function";
}

/**
 * Returns `value` if it is an object, and otherwise an empty object. Use it to read properties of
 * an input or a thrown value, which may be `null`. Each property is `unknown` until it is checked.
 */
export function objectOrEmpty(value: unknown): UnknownObject {
  return isObject(value) ? value : {};
}

/** Whether `value` comes from `JSON.rawJSON()`. The type declarations lack that function. */
export const isRawJson = (value: unknown): boolean =>
  (JSON as JSON & { isRawJSON(value: unknown): boolean }).isRawJSON(value);
