import { getErrorCode, isObject, objectOrEmpty } from "@octopii/common";
import type { TRPCError } from "@trpc/server";
import { getHTTPStatusCodeFromError } from "@trpc/server/http";
import { encodeValue, type Failure, isTemporaryStatus } from "../protocol.ts";

/** Marks a `Rejection`. Importing `isRejection` would load all of core. */
const rejectionKey = Symbol.for("octopii.rejection");
/** A validator's message grows with the input, and no budget counts it. */
const maxMessageLength = 2_048;
const outageCodes: ReadonlySet<unknown> = new Set([
  "OCTOPII_BUSY",
  "OCTOPII_CLOSED",
  "OCTOPII_TIMEOUT",
  "OCTOPII_UNAVAILABLE",
  "OCTOPII_STORE_INDEX_NOT_READY",
  "OCTOPII_SCHEMA_MISMATCH",
]);
/** A retry fails again. The cause may be the input, or the server's code and data. */
const valueCodes: ReadonlySet<unknown> = new Set([
  "OCTOPII_STORE_INVALID_VALUE",
  "OCTOPII_TOO_LARGE",
]);

/**
 * Converts an error to what a browser may see. The message of a server's error can name hosts and
 * paths, so an unexpected error goes only to `onError`.
 * @param unexpected - How to treat an unexpected error. A procedure may do I/O, which a retry can
 *   fix, whereas a query is a function of the data.
 */
export function toFailure(
  thrown: unknown,
  onError: (error: unknown) => void,
  unexpected: "temporary" | "final" = "temporary",
): Failure {
  const outer = objectOrEmpty(thrown);
  // tRPC wraps what a resolver or a middleware throws.
  const isWrapped = outer.name === "TRPCError" && outer.code === "INTERNAL_SERVER_ERROR";
  const error = isWrapped ? (outer.cause ?? thrown) : thrown;
  const { name, message: full, data, details } = objectOrEmpty(error);
  // Every kind of error whose code is returned below has a string as its code.
  const code = getErrorCode(error) as string;
  // Copy the text, because a slice keeps the whole string alive.
  const message = Buffer.from(String(full).slice(0, maxMessageLength)).toString();
  if (rejectionKey in objectOrEmpty(error)) {
    // The store adds the key of the other row, which may belong to another user.
    const shown = code === "UNIQUE_VIOLATION" ? undefined : data;
    const { retryAfterMs } = objectOrEmpty(data);
    return { code, message, data: encodeValue(shown), isFinal: retryAfterMs === undefined };
  }
  if (code === "OCTOPII_INVALID_INPUT") return { code, message, isFinal: true };
  if (code === "OCTOPII_BUSY" && isObject(details) && details.reason === "budget")
    return toBudgetFailure(message);
  if (outageCodes.has(code)) return { code, message: "The store is unavailable.", isFinal: false };
  const status = name === "TRPCError" ? getHTTPStatusCodeFromError(error as TRPCError) : 500;
  const isFinal = status === 500 ? unexpected === "final" : !isTemporaryStatus(status);
  if (status < 500) return { code, message, isFinal };
  onError(error);
  const advice = "The live query failed. See the server's log.";
  if (valueCodes.has(code)) return { code, message: advice, isFinal: true };
  return { code: "INTERNAL_SERVER_ERROR", message: advice, isFinal };
}

/** It is temporary, because the caller may close other queries. */
export const toBudgetFailure = (message: string): Failure => ({
  code: "TOO_MANY_REQUESTS",
  message,
  isFinal: false,
});
