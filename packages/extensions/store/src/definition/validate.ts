import { isThenable, objectOrEmpty, sanitizeText } from "@octopii/common";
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

/** @throws {StoreError} `HANDLER_FAILED` if `result` is a promise. */
export function expectSynchronous<T>(subject: string, result: T | PromiseLike<unknown>): T {
  if (!isThenable(result)) return result as T;
  // The async handler keeps running, and throws when it next uses its closed context. Catch that,
  // because an unhandled rejection would end the process.
  Promise.resolve(result).catch(() => undefined);
  throw createAsyncError("OCTOPII_HANDLER_FAILED", subject);
}

/** The keys and indexes that lead to a part of a value. */
export type Path = readonly unknown[];

/** One reason why a schema does not accept a value. */
export interface Issue {
  readonly path: Path;
  readonly message: string;
}

const toIssue = ({ message, path = [] }: { message: string; path?: Path | undefined }): Issue => ({
  path: path.map((at) => (typeof at === "object" ? objectOrEmpty(at).key : at)),
  message,
});

/** Runs a schema without throwing for an invalid value. `subject` names its owner in errors. */
export function runSchema(
  subject: string,
  schema: StandardSchema,
  value: unknown,
): { output: unknown; issues: readonly Issue[] } {
  const pending = schema["~standard"].validate(value);
  const result = expectSynchronous<Awaited<typeof pending>>(`${subject}'s schema`, pending);
  if (!result.issues) return { output: result.value, issues: [] };
  return { output: value, issues: result.issues.map(toIssue) };
}

/**
 * Returns the output of a schema.
 * @throws {StoreError} `INVALID_INPUT` if the schema rejects the input or would strip a field.
 */
export function validate(
  subject: string,
  schema: StandardSchema | undefined,
  input: unknown,
): unknown {
  if (schema === undefined) return input;
  const { output, issues } = runSchema(subject, schema, input);
  if (issues.length > 0) throw createIssuesError(subject, "INVALID_INPUT", issues);
  const unknownFields = isKept(input, output) ? [] : findUnknownFields(schema, input);
  if (unknownFields.length === 0) return output;
  throw createIssuesError(subject, "INVALID_INPUT", unknownFields.map(toUnknownIssue));
}

export const toUnknownIssue = (path: Path): Issue => ({ path, message: unknownFieldMessage });

export function createIssuesError(
  subject: string,
  code: "INVALID_INPUT" | "INVALID_VALUE",
  found: readonly Issue[],
  remedy = "",
): StoreError {
  const issues = found.slice(0, maxIssues).map(({ path, message }) => ({
    path: shorten(path.map(String).join(".")),
    message: shorten(message),
  }));
  const list = issues.map(({ path, message }) => (path ? `${path}: ${message}` : message));
  const what = code === "INVALID_INPUT" ? "invalid input" : "an invalid value";
  const message = `${subject} got ${what}: ${list.slice(0, 3).join("; ")}${remedy && `. ${remedy}`}`;
  return new StoreError(`OCTOPII_STORE_${code}`, message, { details: { issues } });
}

/** Truncates text for an error. Drops unpaired surrogates, which CBOR cannot encode. */
export const shorten = (text: string): string =>
  sanitizeText(text, maxIssueChars).replace(/\p{Surrogate}/gu, "");

type Fields = Record<string, unknown>;

/** Whether a value is a plain object or an array. */
export const hasFields = (value: unknown): value is Fields =>
  typeof value === "object" &&
  value !== null &&
  (Array.isArray(value) || [Object.prototype, null].includes(Object.getPrototypeOf(value)));

/** The fields of one object in a value, and those of them that a schema has not read. */
interface TrackedObject {
  readonly path: Path;
  readonly unread: Set<string>;
}

/**
 * Returns the paths of the fields that a schema does not read. A field that is missing from the
 * output but that the schema did read, for example to rename it, is not among them.
 */
function findUnknownFields(schema: StandardSchema, input: unknown): Path[] {
  // Standard Schema cannot list a schema's fields, so validate a copy that records each read.
  const objects: TrackedObject[] = [];
  try {
    const result = schema["~standard"].validate(track(input, [], objects));
    readAll(objectOrEmpty(result).value, new Set());
  } catch {
    return [];
  }
  return objects.flatMap(({ path, unread }) => [...unread].map((key) => [...path, key]));
}

/** Whether every field of `input`, at any depth, is also present in `output`. */
export function isKept(input: unknown, output: unknown): boolean {
  if (input === output) return true;
  if (input instanceof Map || input instanceof Set)
    return isKept([...input], output instanceof Map || output instanceof Set ? [...output] : null);
  if (!hasFields(input)) return true;
  if (!hasFields(output)) return false;
  if (Array.isArray(input)) return input.every((item, index) => isKept(item, output[index]));
  for (const key of Object.keys(input)) {
    if (input[key] === undefined) continue;
    if (!Object.hasOwn(output, key) || !isKept(input[key], output[key])) return false;
  }
  return true;
}

/** Copies `value` as far as it is read, and records the reads in `objects`. */
function track(value: unknown, path: Path, objects: TrackedObject[]): unknown {
  const trackAt = (item: unknown, key: unknown) => track(item, [...path, key], objects);
  if (value instanceof Map) return new Map([...value].map(([k, item]) => [k, trackAt(item, k)]));
  if (value instanceof Set) return new Set([...value].map(trackAt));
  if (Array.isArray(value)) return value.map(trackAt);
  if (!hasFields(value)) return value;
  const unread = new Set(Object.keys(value).filter((key) => value[key] !== undefined));
  if (unread.size > 0) objects.push({ path, unread });
  const copy = {};
  for (const key of Object.keys(value)) {
    let field: unknown;
    Object.defineProperty(copy, key, {
      enumerable: true,
      configurable: true,
      get() {
        if (unread.delete(key)) field ??= trackAt(value[key], key);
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
