import type { Connection, Scheduler } from "@octopii/interfaces";
import { isRpcError } from "@octopii/rpc";
import { tooManyClientsCode } from "../protocol/close-codes.js";
import { toCallerError } from "../protocol/error-mapping.js";
import { CoreError, type CoreErrorCode, isCoreError } from "../types/errors.js";
import { isRejection } from "../types/state-machine.js";

const requestCodes: readonly CoreErrorCode[] = [
  "OCTOPII_CORE_PERMISSION_DENIED",
  "OCTOPII_CORE_TOO_LARGE",
  "OCTOPII_CORE_RESPONSE_TOO_LARGE",
];

/** Whether the request caused the error, so that every other member would return it too. */
export function isCausedByRequest(error: unknown): boolean {
  const own = toCallerError(error);
  return isRejection(own) || (isCoreError(own) && requestCodes.includes(own.code));
}

/** Returns `HALTED` if the member reported it. */
export function findHaltedError(error: unknown): CoreError | null {
  const code = "OCTOPII_CORE_HALTED";
  if (!isRpcError(error) || error.details?.code !== code) return null;
  return new CoreError(code, error.message, { outcome: error.outcome, cause: error });
}

/** Returns `TOO_MANY_CLIENTS` if the call failed because the member refused the connection. */
export async function findClientLimitError(
  error: unknown,
  connection: Connection,
  scheduler: Scheduler,
): Promise<CoreError | null> {
  if (!isRpcError(error, "OCTOPII_RPC_UNAVAILABLE") || error.details?.code !== undefined)
    return null;
  // A closing connection fails calls one turn before it reports why.
  const nextTurn = new Promise<null>((resolve) => scheduler.nextTurn(() => resolve(null)));
  const close = await Promise.race([connection.closed, nextTurn]);
  if (close?.by !== "remote" || close.code !== tooManyClientsCode) return null;
  const message = `The node at ${connection.remoteAddress} has too many clients (${close.reason}). Close unused clients, or raise maxClients.`;
  return new CoreError("OCTOPII_CORE_TOO_MANY_CLIENTS", message);
}

/** Returns the error that ends the retries of a slow query, or null if the query did not run. */
export function findSlowQueryError(error: unknown): CoreError | null {
  if (!isRpcError(error, "OCTOPII_RPC_UNAVAILABLE") || error.outcome === "failed") return null;
  const message = `The query was not repeated on another member, because it may be expensive. Set the hedge option if it is cheap. Cause: ${error.message}`;
  return new CoreError("OCTOPII_CORE_TIMEOUT", message, { cause: error });
}

/** Makes one member's refusal retryable on another member. */
export function toUnavailable(cause: CoreError): CoreError {
  return new CoreError("OCTOPII_CORE_UNAVAILABLE", cause.message, {
    outcome: cause.outcome,
    cause,
  });
}
