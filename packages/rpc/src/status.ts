/**
 * The status codes of the gRPC specification, except `OK`: a successful call has no status. Each
 * has an error code:
 * - `OCTOPII_RPC_UNAVAILABLE`: The client, peer or connection is closed or lost. Remedy: Check
 *   `outcome` before a retry.
 * - `OCTOPII_RPC_DEADLINE_EXCEEDED`: The deadline passed. Remedy: Check `outcome` before a retry,
 *   or raise `timeoutMs`.
 * - `OCTOPII_RPC_RESOURCE_EXHAUSTED`: Either side reached a limit. Remedy: Check `outcome`. Send
 *   less, or raise the limit.
 * - `OCTOPII_RPC_UNIMPLEMENTED`: The peer lacks the method or a feature. Remedy: Register the
 *   handler, or upgrade the peer.
 * - `OCTOPII_RPC_INVALID_ARGUMENT`: The request fails its schema or codec. Remedy: Correct it; see
 *   `details.issues`.
 * - `OCTOPII_RPC_INTERNAL`: The handler failed, or its response is invalid. Remedy: Fix the error
 *   in the server's log or in `cause`.
 * - `OCTOPII_RPC_UNAUTHENTICATED`: An identity was rejected. Remedy: Correct the certificates.
 * - `OCTOPII_RPC_CANCELLED`: The call was canceled, as when its stream of requests throws. Remedy:
 *   Check `cause`.
 * - `OCTOPII_RPC_PERMISSION_DENIED`: The server refused the caller. Remedy: Use an identity with
 *   that permission.
 * - `OCTOPII_RPC_NOT_FOUND`: The handler found no such entity. Remedy: Check its name.
 * - `OCTOPII_RPC_ALREADY_EXISTS`: The handler found a duplicate. Remedy: Use another name.
 * - `OCTOPII_RPC_FAILED_PRECONDITION`: The handler requires another state. Remedy: Establish it
 *   before a retry.
 * - `OCTOPII_RPC_ABORTED`: The handler detected a conflict. Remedy: Repeat the whole operation.
 * - `OCTOPII_RPC_OUT_OF_RANGE`: The request is outside the handler's range. Remedy: Correct the
 *   position.
 * - `OCTOPII_RPC_DATA_LOSS`: The handler found damaged data. Remedy: Restore it.
 * - `OCTOPII_RPC_UNKNOWN`: No other status applies. Remedy: Check the server's log.
 */
export type RpcStatus =
  | "CANCELLED"
  | "UNKNOWN"
  | "INVALID_ARGUMENT"
  | "DEADLINE_EXCEEDED"
  | "NOT_FOUND"
  | "ALREADY_EXISTS"
  | "PERMISSION_DENIED"
  | "RESOURCE_EXHAUSTED"
  | "FAILED_PRECONDITION"
  | "ABORTED"
  | "OUT_OF_RANGE"
  | "UNIMPLEMENTED"
  | "INTERNAL"
  | "UNAVAILABLE"
  | "DATA_LOSS"
  | "UNAUTHENTICATED";

/** The gRPC number of each status, as sent on the wire. */
export const rpcStatusNumbers: Readonly<Record<RpcStatus, number>> = {
  CANCELLED: 1,
  UNKNOWN: 2,
  INVALID_ARGUMENT: 3,
  DEADLINE_EXCEEDED: 4,
  NOT_FOUND: 5,
  ALREADY_EXISTS: 6,
  PERMISSION_DENIED: 7,
  RESOURCE_EXHAUSTED: 8,
  FAILED_PRECONDITION: 9,
  ABORTED: 10,
  OUT_OF_RANGE: 11,
  UNIMPLEMENTED: 12,
  INTERNAL: 13,
  UNAVAILABLE: 14,
  DATA_LOSS: 15,
  UNAUTHENTICATED: 16,
};

const byNumber = new Map<number, RpcStatus>(
  Object.entries(rpcStatusNumbers).map(
    ([status, number]) => [number, status as RpcStatus] as const,
  ),
);

/** Returns the status for a wire number. Unknown numbers map to `UNKNOWN`, as gRPC specifies. */
export function statusFromNumber(number: number): RpcStatus {
  return byNumber.get(number) ?? "UNKNOWN";
}
