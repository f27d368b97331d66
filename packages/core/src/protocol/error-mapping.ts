import { getMessageWithCause } from "@octopii/common";
import { isRaftError, type RaftErrorCode } from "@octopii/raft";
import { isRpcError, RpcError, type RpcStatus, rpcStreamCodes } from "@octopii/rpc";
import { CoreError, type CoreErrorCode, isCoreError } from "../types/errors.js";
import { isRejection, Rejection } from "../types/state-machine.js";

/** The RPC status (as in gRPC) of each error code. */
const statuses: Record<CoreErrorCode, RpcStatus> = {
  OCTOPII_CORE_CONFIGURATION_INVALID: "INVALID_ARGUMENT",
  OCTOPII_CORE_DATA_DIRECTORY_MISMATCH: "FAILED_PRECONDITION",
  OCTOPII_CORE_DIRECTORY_UNUSABLE: "FAILED_PRECONDITION",
  OCTOPII_CORE_LOG_MISSING: "FAILED_PRECONDITION",
  OCTOPII_CORE_IDENTITY_REJECTED: "UNAUTHENTICATED",
  OCTOPII_CORE_PERMISSION_DENIED: "PERMISSION_DENIED",
  OCTOPII_CORE_ADDRESS_IN_USE: "FAILED_PRECONDITION",
  OCTOPII_CORE_NOT_RUNNING: "UNAVAILABLE",
  OCTOPII_CORE_NOT_MEMBER: "UNAVAILABLE",
  OCTOPII_CORE_UNAVAILABLE: "UNAVAILABLE",
  OCTOPII_CORE_BUSY: "RESOURCE_EXHAUSTED",
  OCTOPII_CORE_NO_SPACE: "FAILED_PRECONDITION",
  OCTOPII_CORE_TOO_MANY_CLIENTS: "RESOURCE_EXHAUSTED",
  OCTOPII_CORE_TIMEOUT: "DEADLINE_EXCEEDED",
  OCTOPII_CORE_TOO_LARGE: "INVALID_ARGUMENT",
  OCTOPII_CORE_RESPONSE_TOO_LARGE: "FAILED_PRECONDITION",
  OCTOPII_CORE_CHANGE_REJECTED: "FAILED_PRECONDITION",
  OCTOPII_CORE_TRANSFER_FAILED: "ABORTED",
  OCTOPII_CORE_SESSION_EXPIRED: "FAILED_PRECONDITION",
  OCTOPII_CORE_SESSION_LIMIT_EXCEEDED: "RESOURCE_EXHAUSTED",
  OCTOPII_CORE_RESULT_EVICTED: "FAILED_PRECONDITION",
  OCTOPII_CORE_HALTED: "UNAVAILABLE",
  OCTOPII_CORE_STATE_MACHINE_MISMATCH: "FAILED_PRECONDITION",
  OCTOPII_CORE_SNAPSHOT_FAILED: "ABORTED",
  OCTOPII_CORE_BACKUP_FAILED: "ABORTED",
  OCTOPII_CORE_BACKUP_INVALID: "INVALID_ARGUMENT",
  OCTOPII_CORE_CLOSE_TIMEOUT: "DEADLINE_EXCEEDED",
  OCTOPII_CORE_INTERNAL: "INTERNAL",
};

const rejectionCode = "OCTOPII_CORE_REJECTED";

const raftCodes: Record<RaftErrorCode, CoreErrorCode> = {
  OCTOPII_RAFT_NOT_LEADER: "OCTOPII_CORE_UNAVAILABLE",
  OCTOPII_RAFT_NOT_MEMBER: "OCTOPII_CORE_NOT_MEMBER",
  OCTOPII_RAFT_BUSY: "OCTOPII_CORE_BUSY",
  OCTOPII_RAFT_TRANSFERRING: "OCTOPII_CORE_UNAVAILABLE",
  OCTOPII_RAFT_ENTRY_TOO_LARGE: "OCTOPII_CORE_TOO_LARGE",
  OCTOPII_RAFT_CHANGE_REJECTED: "OCTOPII_CORE_CHANGE_REJECTED",
  OCTOPII_RAFT_CATCH_UP_FAILED: "OCTOPII_CORE_CHANGE_REJECTED",
  OCTOPII_RAFT_TRANSFER_FAILED: "OCTOPII_CORE_TRANSFER_FAILED",
  OCTOPII_RAFT_SNAPSHOT_FAILED: "OCTOPII_CORE_SNAPSHOT_FAILED",
  OCTOPII_RAFT_STORAGE_INCONSISTENT: "OCTOPII_CORE_LOG_MISSING",
  OCTOPII_RAFT_LEADERSHIP_LOST: "OCTOPII_CORE_UNAVAILABLE",
  OCTOPII_RAFT_TIMEOUT: "OCTOPII_CORE_TIMEOUT",
  OCTOPII_RAFT_STOPPED: "OCTOPII_CORE_NOT_RUNNING",
};

/**
 * Codes that describe one remote node. The caller sees them as `UNAVAILABLE`, because another
 * member may be able to serve the call.
 */
const nodeLocalCodes: readonly CoreErrorCode[] = [
  "OCTOPII_CORE_NOT_RUNNING",
  "OCTOPII_CORE_HALTED",
  "OCTOPII_CORE_NOT_MEMBER",
];

/**
 * Any other status is treated as transient. That includes an unknown method, on a member that has
 * just started listening.
 */
const rpcCodes: Partial<Record<RpcStatus, CoreErrorCode>> = {
  INTERNAL: "OCTOPII_CORE_INTERNAL",
  INVALID_ARGUMENT: "OCTOPII_CORE_INTERNAL",
  PERMISSION_DENIED: "OCTOPII_CORE_PERMISSION_DENIED",
  DEADLINE_EXCEEDED: "OCTOPII_CORE_TIMEOUT",
  RESOURCE_EXHAUSTED: "OCTOPII_CORE_BUSY",
};

/**
 * Converts a Raft or RPC error to a {@link CoreError} or {@link Rejection}. Other errors pass
 * through.
 */
export function toCallerError(error: unknown): unknown {
  if (isRaftError(error)) {
    return new CoreError(raftCodes[error.code], error.message, {
      outcome: error.outcome,
      // The message is the same, so expose the underlying error, such as ENOSPC, directly.
      cause: error.cause ?? error,
      details: error.details,
    });
  }
  if (isRpcError(error)) return fromRpcError(error);
  return error;
}

/** Converts an error to an `RpcError` for a remote caller. */
export function toRpcError(error: unknown): unknown {
  const own = toCallerError(error);
  if (isRejection(own))
    return new RpcError("FAILED_PRECONDITION", own.message, {
      outcome: "failed",
      details: { code: rejectionCode },
    });
  if (isCoreError(own))
    return new RpcError(statuses[own.code], getMessageWithCause(own), {
      outcome: own.outcome,
      cause: own,
      details: { code: own.code, ...getDenialDetails(own.details) },
    });
  return own;
}

function fromRpcError(error: RpcError): Error {
  if (error.details?.streamCode === rpcStreamCodes.frameTooLarge && error.outcome === "unknown") {
    const message = `A request or response on this connection exceeded the receiver's size limit. Set the same maxEntryBytes on every node and client.`;
    return new CoreError("OCTOPII_CORE_TOO_LARGE", message, { outcome: "unknown", cause: error });
  }
  const code = error.details?.code;
  if (code === rejectionCode) return new Rejection(error.message);
  const known = typeof code === "string" && code in statuses ? (code as CoreErrorCode) : undefined;
  const fallback = rpcCodes[error.status] ?? "OCTOPII_CORE_UNAVAILABLE";
  const reported =
    known !== undefined && nodeLocalCodes.includes(known) ? "OCTOPII_CORE_UNAVAILABLE" : known;
  return new CoreError(reported ?? fallback, error.message, {
    outcome: error.outcome,
    cause: error,
    details: getDenialDetails(error.details),
  });
}

/** The only details that are sent to a remote caller: the role and operation of a denial. */
function getDenialDetails(details: CoreError["details"] | undefined): Record<string, string> {
  const { role, operation } = details ?? {};
  return typeof role === "string" && typeof operation === "string" ? { role, operation } : {};
}

/**
 * Whether the error is transient and a retry is safe, because the call had no effect or is
 * idempotent.
 */
export function isRetryable(error: unknown, idempotent: boolean): boolean {
  return (
    isCoreError(error, "OCTOPII_CORE_UNAVAILABLE") && (idempotent || error.outcome === "failed")
  );
}
