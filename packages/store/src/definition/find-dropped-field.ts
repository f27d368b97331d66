import type { StandardSchema } from "@octopii/rpc";

type Fields = Record<string, unknown>;

const hasFields = (value: unknown): value is Fields =>
  typeof value === "object" &&
  value !== null &&
  (Array.isArray(value) || [Object.prototype, null].includes(Object.getPrototypeOf(value)));

/**
 * Returns the path of an input field that a schema silently stripped, or undefined. A field that is
 * missing from the output but that the schema did read, for example to rename it, does not count.
 */
export function findDroppedField(
  schema: StandardSchema,
  input: unknown,
  output: unknown,
): string[] | undefined {
  if (isKept(input, output)) return undefined;
  // Standard Schema cannot list a schema's fields, so validate a copy that records each read.
  const unread = new Set<string[]>();
  try {
    readAll(schema["~standard"].validate(track(input, [], unread)), new Set());
  } catch {
    return undefined;
  }
  return unread.values().next().value;
}

/** Whether every field of `input`, at any depth, is also present in `output`. */
function isKept(input: unknown, output: unknown): boolean {
  if (input === output) return true;
  if (input instanceof Map || input instanceof Set)
    return isKept([...input], output instanceof Map || output instanceof Set ? [...output] : null);
  if (!hasFields(input)) return true;
  if (!hasFields(output)) return false;
  if (Array.isArray(input)) return input.every((item, index) => isKept(item, output[index]));
  for (const key in input) {
    if (input[key] === undefined) continue;
    if (!Object.hasOwn(output, key) || !isKept(input[key], output[key])) return false;
  }
  return true;
}

/**
 * Deep-copies `value`. The path of each field is in `unread` until the field's getter is called.
 */
function track(value: unknown, path: string[], unread: Set<string[]>): unknown {
  const trackAt = (item: unknown, key: unknown) => track(item, [...path, String(key)], unread);
  if (value instanceof Map) return new Map([...value].map(([k, item]) => [k, trackAt(item, k)]));
  if (value instanceof Set) return new Set([...value].map(trackAt));
  if (Array.isArray(value)) return value.map(trackAt);
  if (!hasFields(value)) return value;
  const copy = {};
  for (const key of Object.keys(value)) {
    const fieldPath = [...path, key];
    if (value[key] !== undefined) unread.add(fieldPath);
    let field = trackAt(value[key], key);
    Object.defineProperty(copy, key, {
      enumerable: true,
      configurable: true,
      get() {
        unread.delete(fieldPath);
        return field;
      },
      set(next) {
        field = next;
      },
    });
  }
  return copy;
}

/** Reads every field of a schema's output, so that fields it passed through count as read. */
function readAll(value: unknown, seen: Set<unknown>): void {
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value) || seen.has(value))
    return;
  seen.add(value);
  const items = value instanceof Map || value instanceof Set ? value : Object.values(value);
  for (const item of items) readAll(item, seen);
}
