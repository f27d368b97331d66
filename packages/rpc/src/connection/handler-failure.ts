import { RpcError } from "../errors.js";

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
  const summary =
    failure instanceof InvalidResponseError ? failure.summary : `The handler of "${method}" failed`;
  return new RpcError("INTERNAL", `${summary}. See the server's log for the cause.`);
}
