import { sanitizeText } from "@octopii/common";
import type { StandardSchema } from "@octopii/rpc";
import { createAsyncError } from "./define-store.js";
import { StoreError } from "./errors.js";
import { findDroppedField } from "./find-dropped-field.js";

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
