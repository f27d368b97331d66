import {
  describeIssues,
  type Issue,
  isThenable,
  objectOrEmpty,
  type Path,
  toIssue,
} from "@octopii/common";
import type { StandardSchema } from "@octopii/interfaces";

/**
 * An unknown field is rejected, not stripped. During a deploy it may come from newer code, and
 * stripping it would silently lose data (invariant: no older code).
 */
const unknownFieldMessage =
  "Unknown field. Remove it, deploy a schema that has it, or accept any field, as with z.looseObject()";

export const toUnknownIssue = (path: Path): Issue => ({ path, message: unknownFieldMessage });

type CallErrorClass = new (
  code: "OCTOPII_INVALID_INPUT" | "OCTOPII_HANDLER_FAILED",
  message: string,
  options?: { details: Record<string, unknown> },
) => Error;

/**
 * Returns the output of a handler's schema. `subject` names the handler in errors.
 * @throws `INVALID_INPUT` if the schema rejects the input or would strip a field, and
 *   `HANDLER_FAILED` if it is asynchronous.
 */
export function validateInput(
  subject: string,
  schema: StandardSchema,
  input: unknown,
  CallError: CallErrorClass,
): unknown {
  const pending = schema["~standard"].validate(input);
  if (isThenable(pending)) {
    // An unhandled rejection would end the process.
    Promise.resolve(pending).catch(() => undefined);
    const message = `${subject}'s schema must be synchronous, but it returns a promise. Do asynchronous work before the call.`;
    throw new CallError("OCTOPII_HANDLER_FAILED", message);
  }
  const result = pending as Awaited<typeof pending>;
  let found: Issue[];
  if (result.issues) found = Array.from(result.issues, toIssue);
  else {
    found = isKept(input, result.value) ? [] : findUnknownFields(schema, input).map(toUnknownIssue);
    if (found.length === 0) return result.value;
  }
  const { issues, summary } = describeIssues(found);
  const message = `${subject} got invalid input: ${summary}`;
  throw new CallError("OCTOPII_INVALID_INPUT", message, { details: { issues } });
}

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
