import {
  andThen,
  describeCause,
  describeIssues,
  encodeWithin,
  markAllocating,
  toIssue,
} from "@octopii/common";
import type { Outcome, StandardSchema } from "@octopii/interfaces";
import type { Codec } from "../codecs/codec.ts";
import { isSizeError } from "../codecs/size-error.ts";
import { InvalidResponseError } from "../connection/handler-failure.ts";
import { RpcError } from "../errors.ts";
import { type Messages, toIterable, wrapStream } from "./wrap-stream.ts";

/** Returns the validated value. The result is a promise only if the schema is asynchronous. */
export type Validator = (value: unknown) => unknown;

/** Creates a validator that throws an {@link RpcError} with the schema's issues in `details`. */
export function createRequestValidator(
  schema: StandardSchema,
  method: string,
  outcome: Outcome,
): Validator {
  return createValidator(schema, ({ issues, summary }) => {
    const message = `The request for "${method}" is invalid: ${summary}`;
    return new RpcError("INVALID_ARGUMENT", message, { outcome, details: { issues } });
  });
}

/** Creates a validator whose error the server logs, without sending the schema's issues. */
export function createResponseValidator(schema: StandardSchema, method: string): Validator {
  const problem = `The response of "${method}" does not match its schema`;
  return createValidator(schema, ({ summary }) => new InvalidResponseError(problem, summary));
}

/** Wraps the CBOR codec, so that its error names the schema as the source of the value. */
export function createOutputCodec(cbor: Codec<unknown>, method: string): Codec<unknown> {
  const encode = (output: unknown, maxBytes?: number): Uint8Array => {
    try {
      return encodeWithin(cbor, output, maxBytes);
    } catch (cause) {
      if (isSizeError(cause)) throw cause;
      const problem = `The output of the response schema of "${method}" cannot be sent. It must be plain data within the codec's limits`;
      throw new InvalidResponseError(problem, describeCause(cause), { cause });
    }
  };
  return { encode: markAllocating(encode), decode: (bytes) => cbor.decode(bytes) };
}

function createValidator(
  schema: StandardSchema,
  createError: (description: ReturnType<typeof describeIssues>) => Error,
): Validator {
  const standard = schema["~standard"];
  const unwrap = (result: Awaited<ReturnType<typeof standard.validate>>): unknown => {
    if (!result.issues) return result.value;
    throw createError(describeIssues(result.issues.map(toIssue)));
  };
  return (value) => andThen(standard.validate(value), unwrap);
}

/**
 * Validates each request of a stream as it is read. A generator would end at the first invalid one,
 * so a handler that catches the error and reads on would take the rest for missing.
 */
export function validateRequests(requests: Messages, validate: Validator): Messages {
  const source = requests[Symbol.asyncIterator]();
  const next = async (): Promise<IteratorResult<unknown>> => {
    const step = await source.next();
    return step.done ? step : { done: false, value: await validate(step.value) };
  };
  return toIterable(next, () => source.return?.());
}

/** Validates each response of a stream as it is read, and closes the stream at an invalid one. */
export function validateResponses(messages: Messages, validate: Validator): Messages {
  return wrapStream(async function* (link) {
    for await (const message of link(() => messages)) yield validate(message);
  });
}
