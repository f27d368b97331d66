import { andThen, describeIssues, toIssue } from "@octopii/common";
import type { Outcome, StandardSchema } from "@octopii/interfaces";
import { RpcError } from "../errors.js";
import { wrapStream } from "./wrap-stream.js";

/** Returns the validated value. The result is a promise only if the schema is asynchronous. */
export type Validator = (value: unknown) => unknown;

/** Creates a validator that throws an {@link RpcError} with the schema's issues in `details`. */
export function createValidator(
  schema: StandardSchema,
  subject: string,
  status: "INVALID_ARGUMENT" | "INTERNAL",
  outcome: Outcome,
): Validator {
  const standard = schema["~standard"];
  const unwrap = (result: Awaited<ReturnType<typeof standard.validate>>): unknown => {
    if (!result.issues) return result.value;
    const { issues, summary } = describeIssues(result.issues.map(toIssue));
    throw new RpcError(status, `${subject} is invalid: ${summary}`, {
      outcome,
      details: { issues },
    });
  };
  return (value) => andThen(standard.validate(value), unwrap);
}

/** Validates each message of a stream as it is read. */
export function validateEach(
  messages: AsyncIterable<unknown>,
  validate: Validator,
): AsyncIterable<unknown> {
  return wrapStream(async function* (link) {
    for await (const message of link(() => messages)) yield validate(message);
  });
}
