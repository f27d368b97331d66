import { andThen, sanitizeText } from "@octopii/common";
import type { Outcome } from "@octopii/interfaces";
import { RpcError } from "../errors.js";
import { wrapStream } from "./wrap-stream.js";

/** A validator that implements Standard Schema v1, such as a zod, valibot or ArkType schema. */
export interface StandardSchema<Input = unknown, Output = Input> {
  readonly "~standard": {
    readonly version: 1;
    readonly validate: (value: unknown) => SchemaResult<Output> | Promise<SchemaResult<Output>>;
    readonly types?: { readonly input: Input; readonly output: Output } | undefined;
  };
}

type SchemaResult<Output> =
  | { readonly value: Output; readonly issues?: undefined }
  | { readonly issues: readonly SchemaIssue[] };

interface SchemaIssue {
  readonly message: string;
  readonly path?: readonly (PropertyKey | { readonly key: unknown })[] | undefined;
}

/** Returns the validated value. The result is a promise only if the schema is asynchronous. */
export type Validator = (value: unknown) => unknown;

// These limits keep the issues within the 16 KiB of an error's details, whatever the input was.
const maxIssues = 10;
const maxIssueChars = 200;

/** Tests for a {@link StandardSchema}, which may be a function. */
export function isSchema(value: unknown): value is StandardSchema {
  return typeof (value as StandardSchema | null)?.["~standard"]?.validate === "function";
}

/** Creates a validator that throws an {@link RpcError} with the schema's issues in `details`. */
export function createValidator(
  schema: StandardSchema,
  subject: string,
  status: "INVALID_ARGUMENT" | "INTERNAL",
  outcome: Outcome,
): Validator {
  const standard = schema["~standard"];
  const unwrap = (result: SchemaResult<unknown>): unknown => {
    if (!result.issues) return result.value;
    const issues = result.issues.slice(0, maxIssues).map(({ message, path = [] }) => ({
      path: shorten(path.map((at) => String(typeof at === "object" ? at.key : at)).join(".")),
      message: shorten(message),
    }));
    const list = issues.map(({ path, message }) => (path ? `${path}: ${message}` : message));
    throw new RpcError(status, `${subject} is invalid: ${list.slice(0, 3).join("; ")}`, {
      outcome,
      details: { issues },
    });
  };
  return (value) => andThen(standard.validate(value), unwrap);
}

/** Truncation may split a surrogate pair, which CBOR cannot encode. */
const shorten = (text: string): string =>
  sanitizeText(text, maxIssueChars).replace(/\p{Surrogate}/gu, "");

/** Validates each message of a stream as it is read. */
export function validateEach(
  messages: AsyncIterable<unknown>,
  validate: Validator,
): AsyncIterable<unknown> {
  return wrapStream(async function* (link) {
    for await (const message of link(() => messages)) yield validate(message);
  });
}
