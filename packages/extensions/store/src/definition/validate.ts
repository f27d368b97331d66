import { describeIssues, type Issue, isThenable, toIssue } from "@octopii/common";
import { protectBuiltIns, validateInput } from "@octopii/machine-common";
import type { StandardSchema } from "@octopii/rpc";
import { containsInheritedName } from "./contains-inherited-name.ts";
import { createAsyncError } from "./define-store.ts";
import { createValueError, StoreError } from "./errors.ts";

/**
 * Runs a schema without throwing for an invalid value. `subject` names its owner in errors.
 * @throws {StoreError} `HANDLER_FAILED` if the schema returns a promise.
 */
export function runSchema(
  subject: string,
  schema: StandardSchema,
  value: unknown,
): { output: unknown; issues: readonly Issue[] } {
  const pending = schema["~standard"].validate(value);
  if (isThenable(pending)) {
    // The asynchronous schema keeps running, and an unhandled rejection would end the process.
    Promise.resolve(pending).catch(() => undefined);
    throw createAsyncError("OCTOPII_HANDLER_FAILED", `${subject}'s schema`);
  }
  const result = pending as Awaited<typeof pending>;
  if (!result.issues) return { output: result.value, issues: [] };
  return { output: value, issues: result.issues.map(toIssue) };
}

/**
 * Returns the output of a schema. A transform may follow the input's keys as a handler does, so it
 * gets the same protection of built-in objects.
 * @throws {StoreError} `INVALID_INPUT` if the schema rejects the input or would strip a field.
 */
export function validate(
  subject: string,
  schema: StandardSchema | undefined,
  input: unknown,
): unknown {
  if (schema === undefined) return input;
  const run = () => validateInput(subject, schema, input, StoreError);
  return containsInheritedName(input) ? protectBuiltIns(`${subject}'s schema`, "all", run) : run();
}

export function createIssuesError(
  subject: string,
  found: readonly Issue[],
  remedy = "",
): StoreError {
  const { issues, summary } = describeIssues(found);
  const message = `${subject} got an invalid value: ${summary}${remedy && `. ${remedy}`}`;
  return createValueError(message, { details: { issues } });
}
