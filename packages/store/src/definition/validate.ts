import { sanitizeText } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import { createAsyncError } from "./define-store.js";
import { StoreError } from "./errors.js";

const maxIssues = 10;
/**
 * An unknown field is rejected, not stripped. During a deploy it may come from newer code, and
 * stripping it would silently lose data (invariant: no older code).
 */
const unknownFieldMessage = "Unknown field. Remove it, or deploy a schema that has it";
const maxIssueChars = 200;

export const isThenable = (value: unknown): boolean =>
  typeof (value as PromiseLike<unknown> | undefined)?.then === "function";

/** @throws {StoreError} `INVALID_DEFINITION` if `result` is a promise. */
export function expectSynchronous<T>(subject: string, result: T | PromiseLike<unknown>): T {
  if (!isThenable(result)) return result as T;
  // The async handler keeps running, and throws when it next uses its closed context. Catch that,
  // because an unhandled rejection would end the process.
  Promise.resolve(result).catch(() => undefined);
  throw createAsyncError(subject);
}

/**
 * Returns the output of a schema.
 * @throws {StoreError} with `code` if the schema rejects the input or would strip a field.
 */
export function validate(
  subject: string,
  schema: StandardSchema,
  input: unknown,
  code: "INVALID_INPUT" | "INVALID_VALUE" = "INVALID_INPUT",
): unknown {
  const pending = schema["~standard"].validate(input);
  const result = expectSynchronous<Awaited<typeof pending>>(`${subject}'s schema`, pending);
  const dropped = result.issues ? undefined : findDroppedField(schema, input, result.value);
  if (!result.issues && dropped === undefined) return result.value;
  const found = result.issues ?? [{ path: dropped, message: unknownFieldMessage }];
  const issues = found.slice(0, maxIssues).map(({ message, path = [] }) => ({
    path: shorten(path.map((at) => String(typeof at === "object" ? at.key : at)).join(".")),
    message: shorten(message),
  }));
  const list = issues.map(({ path, message }) => (path ? `${path}: ${message}` : message));
  const what = code === "INVALID_INPUT" ? "invalid input" : "an invalid value";
  const message = `${subject} got ${what}: ${list.slice(0, 3).join("; ")}`;
  throw new StoreError(`OCTOPII_STORE_${code}`, message, { details: { issues } });
}

/** Truncates text for an error. Drops unpaired surrogates, which CBOR cannot encode. */
export const shorten = (text: string): string =>
  sanitizeText(text, maxIssueChars).replace(/\p{Surrogate}/gu, "");

type Fields = Record<string, unknown>;

const hasFields = (value: unknown): value is Fields =>
  typeof value === "object" &&
  value !== null &&
  (Array.isArray(value) || [Object.prototype, null].includes(Object.getPrototypeOf(value)));

/**
 * Returns the path of an input field that a schema silently stripped, or undefined. A field that is
 * missing from the output but that the schema did read, for example to rename it, does not count.
 */
function findDroppedField(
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
