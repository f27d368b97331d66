import { objectOrEmpty } from "@octopii/common";
import { RpcError } from "../errors.ts";

/**
 * A response that its schema refuses, or whose schema returns a value that cannot be sent. The
 * server logs the whole message. The caller gets only `summary`, because the details could disclose
 * the fields that the schema hides.
 */
export class InvalidResponseError extends TypeError {
  readonly summary: string;

  constructor(summary: string, details: string, options?: ErrorOptions) {
    super(`${summary}: ${details}`, options);
    this.summary = summary;
  }
}

/** Returns the caller's error for a failure that only the server's log describes. */
export function createInternalError(method: string, failure: unknown): RpcError {
  const limit = describeCodecLimit(failure) ?? describeCodecLimit(objectOrEmpty(failure).cause);
  if (limit !== null) {
    const message = `The handler of "${method}" produced a message that exceeds a limit of its codec (${limit}). Send less in one message, or raise the limit on both ends.`;
    return new RpcError("RESOURCE_EXHAUSTED", message);
  }
  const summary =
    failure instanceof InvalidResponseError ? failure.summary : `The handler of "${method}" failed`;
  return new RpcError("INTERNAL", `${summary}. See the server's log for the cause.`);
}

/** Names the limit in an error of the CBOR codec, whose own message would disclose a key path. */
function describeCodecLimit(error: unknown): string | null {
  const { maxItems, maxDepth } = objectOrEmpty(objectOrEmpty(error).details);
  if (typeof maxItems === "number") return `maxItems is ${maxItems}`;
  return typeof maxDepth === "number" ? `maxDepth is ${maxDepth}` : null;
}
