import { type FailedAttempt, type Failure, isRpcError } from "@octopii/rpc";
import { revokedCode, tooManyClientsCode } from "../network/transport/close-codes.js";
import { getErrorKind, isCoreErrorCode, toCallerError } from "../protocol/error-mapping.js";
import { isOwnMethod, queryMethod, staleQueryMethod } from "../protocol/methods.js";
import { deadlineError } from "../protocol/retry.js";
import { CoreError } from "../types/errors.js";
import { isRejection } from "../types/state-machine.js";

/**
 * The statuses that the channel raises itself. An application method's other errors are its own.
 */
const channelStatuses: readonly string[] = ["UNAVAILABLE", "DEADLINE_EXCEEDED"];

export const isQuery = (method: string): boolean =>
  method === queryMethod.name || method === staleQueryMethod.name;

export const createClosedError = (outcome: CoreError["outcome"] = "failed"): CoreError =>
  new CoreError("OCTOPII_CLOSED", "The client is closed.", { outcome });

/** Decides whether a failed attempt moves to another member and is retried. */
export function classifyAttempt(attempt: FailedAttempt): Failure {
  const { error, method } = attempt;
  const refusal = findRefusal(attempt);
  if (refusal !== null) return { kind: "refused", error: refusal };
  if (isApplicationError(error, method)) return { kind: "request" };
  const own = toCallerError(error);
  if (isRejection(own) || getErrorKind(own) === "request") return { kind: "request" };
  const wasQueryRunning = isQuery(method) && attempt.isSlow;
  if (
    wasQueryRunning &&
    isRpcError(error, "OCTOPII_RPC_UNAVAILABLE") &&
    error.outcome !== "failed"
  ) {
    const message = `The query was not repeated on another member, because it may be expensive. Cause: ${error.message}`;
    return {
      kind: "server",
      error: new CoreError("OCTOPII_TIMEOUT", message, { cause: error }),
    };
  }
  return { kind: getErrorKind(own) === "unavailable" ? "unavailable" : "server" };
}

/** Converts the channel's errors and a member's errors to a `CoreError` or `Rejection`. */
export function toClientError(error: unknown, method: string, isClosed: boolean): unknown {
  if (!isRpcError(error)) return error;
  const { status, message, details, cause } = error;
  // A query has no effect, however often it ran.
  const outcome = isQuery(method) ? "failed" : error.outcome;
  if (status === "CANCELLED" && isClosed) return createClosedError(outcome);
  if (status === "UNAUTHENTICATED" && details?.rejections !== undefined)
    return new CoreError("OCTOPII_IDENTITY_REJECTED", message, { outcome, details });
  if (status === "UNAVAILABLE" && details?.attempts !== undefined && cause !== undefined)
    return deadlineError(toCallerError(cause), outcome);
  return isApplicationError(error, method) ? error : toCallerError(error);
}

/** Whether an application's method failed for a reason that is unrelated to the cluster. */
function isApplicationError(error: unknown, method: string): boolean {
  if (isOwnMethod(method)) return false;
  if (!isRpcError(error)) return (error as Error | null)?.name !== "TimeoutError";
  return !channelStatuses.includes(error.status) && !isCoreErrorCode(error.details?.code);
}

/** Returns `HALTED`, `IDENTITY_REJECTED` or `TOO_MANY_CLIENTS` if the member refuses every call. */
function findRefusal({ error, close, address, isPinned }: FailedAttempt): CoreError | null {
  if (!isRpcError(error, "OCTOPII_RPC_UNAVAILABLE")) return null;
  const code = error.details?.code;
  if (code === "OCTOPII_HALTED" && !isPinned)
    return new CoreError(code, error.message, { outcome: error.outcome, cause: error });
  if (code !== undefined || close?.by !== "remote") return null;
  if (close.code === revokedCode) {
    const message = `The node at ${address} rejected this client: ${close.reason}. Issue a new certificate with "octopii certs issue".`;
    return new CoreError("OCTOPII_IDENTITY_REJECTED", message);
  }
  if (close.code !== tooManyClientsCode) return null;
  const message = `The node at ${address} has too many clients (${close.reason}). Close unused clients, or raise maxClients.`;
  return new CoreError("OCTOPII_TOO_MANY_CLIENTS", message);
}
